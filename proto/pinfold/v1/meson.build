foreach name : ['auth', 'cluster', 'payments', 'peers', 'pins']
  file = meson.current_source_dir() / name + '.proto'
  generated = custom_target(name + '_proto', depend_files: file, output: [name + '.pb-c.c', name + '.pb-c.h'],
    command: [protoc_to_c, file])
  proto_files += file
  proto_sources += generated[0]
  proto_headers += generated[1]
endforeach
