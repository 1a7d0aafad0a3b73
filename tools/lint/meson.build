# Checks of the tree itself that run as tests.
root = meson.project_source_root()
# Meson has malloc() fill each block, to show bugs in our programs.  It only slows the linters down.
lint_env = {'PYTHONDONTWRITEBYTECODE': '1', 'MALLOC_PERTURB_': '0'}
test('layers', find_program('layers.py'), args: root, suite: 'style')
test('layers/itself', find_program('layers_test.py'), suite: 'style', env: {'PYTHONDONTWRITEBYTECODE': '1'})
test('formatting', find_program('format.py'), args: root, suite: 'style', timeout: 240, env: lint_env)
test('headers', find_program('headers.py'), args: [root, meson.project_build_root()],
  depends: pinfold, suite: 'style', timeout: 600, env: lint_env)
tiers_env = lint_env + {'PYTHONPATH': root / 'tools'}
test('lint/untiered', find_program('untiered.py'), args: [root, meson.project_build_root()], env: tiers_env,
  suite: 'style', timeout: 120)
test('lint/untiered_itself', find_program('untiered_test.py'), env: tiers_env, suite: 'style', timeout: 120)
test('lint/copy_state', find_program('copy_state.py'), args: root, suite: 'style', env: lint_env)
test('lint/copy_state_itself', find_program('copy_state_test.py'), suite: 'style', env: lint_env)
test('lint/task_state', find_program('task_state.py'), args: root, suite: 'style', timeout: 120, env: lint_env)
test('docs', find_program('docs.py'), args: root, suite: 'style')
test('diagrams', find_program('../diagrams.py'), args: '--check', suite: 'style')
if get_option('b_sanitize') == 'none' and not get_option('b_coverage')
  # Sanitizers and coverage put data of their own into the objects.
  test('globals', find_program('globals.py'), args: meson.project_build_root(), depends: pinfold,
    suite: 'style')
  test('symbols', find_program('symbols.py'), args: [pinfold, meson.project_build_root()],
    suite: 'style', timeout: 120)
endif
test('printed', find_program('printed.py'), args: [pinfold, root], suite: 'style')

test('formats', find_program('formats.py'),
  args: [meson.project_source_root() / 'docs/development/formats.md',
         executable('formats_doc', 'formats_doc.c', dependencies: store_kv)], suite: 'style')

foreach linter : ['clang-tidy', 'clang-tidy-quick', 'ruff', 'mypy', 'shellcheck']
  test('lint/' + linter, find_program('lint.py'), args: [linter, root, meson.project_build_root()],
    depends: pinfold, suite: linter == 'clang-tidy' ? ['style', 'full'] : ['style'],
    timeout: linter == 'clang-tidy' ? 3000 : 1200, priority: 5, env: lint_env)
endforeach
test('lint/itself', find_program('lint_test.py'), suite: 'style', timeout: 300)
web_tools = find_program('../web')
test('lint/tsc', web_tools, args: 'check', suite: 'style', timeout: 300, env: lint_env)
test('lint/eslint', web_tools, args: 'lint', suite: 'style', timeout: 300, env: lint_env)
