# tools/test-run starts each test through this.
if not get_option('fuzz') # that build instruments every file, and runs no tests
  executable('cpu_time', 'cpu_time.c', override_options: ['b_sanitize=none', 'b_coverage=false'])
endif
subdir('lint')
