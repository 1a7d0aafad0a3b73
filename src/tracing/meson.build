otlp_messages = custom_target('otlp_messages', input: 'otlp.proto',
  output: ['otlp.pb-c.c', 'otlp.pb-c.h'],
  command: [find_program('protoc-c'), '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@',
            '@INPUT@'])

tracing_needs = [base, http1, http_client, dependency('libprotobuf-c')]
tracing = declare_dependency(
  link_with: static_library('tracing', otlp_messages,
    'exporter.c',
    'otlp_encode.c',
    'trace_config.c',
    'traceparent.c',
    'tracer.c',
    include_directories: inc, dependencies: tracing_needs),
  include_directories: inc, dependencies: tracing_needs)

foreach t : ['trace_config', 'traceparent', 'tracer']
  test('tracing/' + t, executable(t + '_test', t + '_test.c', dependencies: [tracing, cmocka]),
    suite: 'unit')
endforeach
