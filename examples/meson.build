# Programs that show how a library of src/ is used by itself; tests run them.
cql_example = executable('cql_example', 'cql.c', dependencies: cql)
executable('pinset_example', 'pinset.c', link_with: libpinfold,
  include_directories: include_directories('../src/lib'))
