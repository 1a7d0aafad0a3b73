jansson = dependency('jansson', version: '>=2.14')

json = declare_dependency(
  link_with: static_library('json', 'field_table.c', 'json_reader.c', 'json_split.c', 'json_writer.c',
    include_directories: inc, dependencies: [base, jansson]),
  include_directories: inc, dependencies: [base, jansson])

foreach t : ['field_table', 'json_reader', 'json_writer']
  test('json/' + t, executable(t + '_test', t + '_test.c', dependencies: [json, cmocka]),
    suite: 'unit')
endforeach
