# C code for each file, and all descriptors in one array for gRPC reflection.
proto_root = meson.current_source_dir()
protoc = [find_program('protoc-c'), '--proto_path=' + proto_root]
protoc_to_c = [protoc, '--c_out=' + meson.current_build_dir()]
proto_files = []
proto_sources = []
proto_headers = []
subdir('grpc/health/v1')
subdir('grpc/reflection/v1')
subdir('pinfold/v1')

proto_set = custom_target('proto_set', depend_files: proto_files, output: 'descriptors.pb',
  command: [protoc, '--descriptor_set_out=@OUTPUT@', '--include_source_info', proto_files])
proto_array = custom_target('proto_array', input: proto_set, output: 'descriptors.c',
  command: [find_program('../tools/embed.py'), 'proto_descriptors', '@INPUT@', '@OUTPUT@'])

proto_inc = include_directories('.')
proto = declare_dependency(sources: proto_headers, include_directories: proto_inc,
  link_with: static_library('proto', proto_sources, proto_headers, proto_array,
    c_args: '-Wno-missing-braces', include_directories: proto_inc, dependencies: dependency('libprotobuf-c')),
  dependencies: dependency('libprotobuf-c'))
