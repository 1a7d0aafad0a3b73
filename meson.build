project('pinfold', 'c',
  version: '0.6.0',
  meson_version: '>=1.0',
  default_options: ['c_std=gnu17', 'warning_level=2', 'b_ndebug=false',
                    'buildtype=debugoptimized', 'b_pie=true'])

cc = meson.get_compiler('c')
add_project_arguments('-D_GNU_SOURCE', '-DPINFOLD_VERSION="@0@"'.format(meson.project_version()),
  language: 'c')
add_project_arguments(cc.get_supported_arguments(
  '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wold-style-definition',
  '-Wvla', '-Wformat=2', '-Wwrite-strings', '-Wundef', '-Wswitch-enum',
  '-Wimplicit-fallthrough=5', '-Wlogical-op', '-Wpointer-arith', '-Wcast-align',
  '-Wno-missing-field-initializers', '-Wno-format-truncation', # texts are cut on purpose
  '-fno-common',
), language: 'c')
if get_option('b_sanitize') == 'none' and get_option('buildtype') != 'debug'
  add_project_arguments(cc.get_supported_arguments(
    '-D_FORTIFY_SOURCE=2', '-fstack-protector-strong', '-fstack-clash-protection',
    '-fcf-protection'), language: 'c')
  add_project_link_arguments(cc.get_supported_link_arguments(
    '-Wl,-z,relro', '-Wl,-z,now'), language: 'c')
endif
# Debug information names the build directory relative to the clone, so that all clones share ccache's entries.
# gcov needs the real path.
if not get_option('b_coverage')
  add_project_arguments('-fdebug-prefix-map=@0@=@1@'.format(meson.project_build_root(),
    import('fs').name(meson.project_build_root())), language: 'c')
endif
if get_option('fuzz')   # the libraries must be instrumented too, or the fuzzer is blind
  add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

inc = include_directories('src')
# For the hundreds of test programs.  What is shipped uses the system's linker, whether or not lld is installed.
# lld needs a third of the CPU time of GNU ld for these, and half that of mold or gold.
lld = ['-fuse-ld=lld', '-Wl,--threads=1']
fast_link = declare_dependency(link_args: cc.has_multi_link_arguments(lld) ? lld : [])
# The tests' own code compiles in less than half the time without optimisation.  The code that they test keeps it.
cmocka = [dependency('cmocka'), fast_link, declare_dependency(compile_args: ['-O0', '-U_FORTIFY_SOURCE'])]
threads = dependency('threads')

# Each folder of src/ is one static library that links only the folders below
# it; tools/lint/layers.py holds the same picture for the includes.
subdir('proto')
subdir('web')
subdir('src')
# Here and not in src/bin, so that it lies where people look for it: build/pinfold.
# The sanitizers bring an allocator of their own.
allocator = get_option('b_sanitize') == 'none' ? [dependency('jemalloc')] : []
pinfold = executable('pinfold', bin_main, dependencies: [cli, allocator], install: true)
subdir('examples')
subdir('test')
subdir('fuzz')
subdir('bench')
subdir('tools')
