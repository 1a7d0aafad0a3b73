jansson = dependency('jansson')
libcurl = dependency('libcurl')

config_needs = [base, model, auth, billing, json, net, kubo, cql, store, store_scylla, jansson, libcurl]
config = declare_dependency(
  link_with: static_library('config',
    'config.c',
    'config_auth.c',
    'config_doc.c',
    'config_gateway.c',
    'config_ipfs_cluster.c',
    'config_kubo.c',
    'config_table.c',
    'find_kubo.c',
    'listen_address.c',
    'option_value.c',
    'scylla_hosts.c',
    'service_json.c',
    'service_links.c',
    include_directories: inc, dependencies: config_needs),
  include_directories: inc, dependencies: config_needs)

foreach t : ['config', 'config_gateway']
  test('config/' + t, executable(t.underscorify() + '_test', t + '_test.c',
    dependencies: [config, cmocka]), suite: 'unit')
endforeach
