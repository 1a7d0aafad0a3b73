csv = meson.get_compiler('c').find_library('csv', has_headers: 'csv.h')

interop_needs = [base, model, json, auth, dag, csv]
interop = declare_dependency(
  link_with: static_library('interop',
    'car_form.c',
    'car_position.c',
    'car_reader.c',
    'cluster_pin_json.c',
    'flag_names.c',
    'form_dag.c',
    'import_pin.c',
    'import_repair.c',
    'list_csv.c',
    'list_entry.c',
    'list_json.c',
    'list_providers.c',
    'list_reader.c',
    'list_text.c',
    'multipart.c',
    'quoted_printable.c',
    'settings_json.c',
    'tar.c',
    'upload_body.c',
    include_directories: inc, dependencies: interop_needs),
  include_directories: inc, dependencies: interop_needs)

foreach t : ['car_form', 'car_position', 'cluster_pin_json', 'flag_names', 'form_dag', 'list_reader',
  'quoted_printable', 'settings_json', 'tar', 'upload_body']
  test('interop/' + t, executable(t.underscorify() + '_test', t + '_test.c',
    dependencies: [interop, cmocka]), suite: 'unit')
endforeach
