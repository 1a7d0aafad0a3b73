# tools/test-run starts each test through this.
executable('cpu_time', 'cpu_time.c', override_options: ['b_sanitize=none', 'b_coverage=false'])
subdir('lint')
