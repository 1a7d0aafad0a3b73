# tools/test-run starts each test through this.
if not get_option('fuzz') # that build instruments every file, and runs no tests
  cpu_time = executable('cpu_time', 'cpu_time.c', override_options: ['b_sanitize=none', 'b_coverage=false'])
  test('cpu_time', find_program('cpu_time_test.py'), args: cpu_time, suite: 'style', timeout: 60)
endif
subdir('lint')
