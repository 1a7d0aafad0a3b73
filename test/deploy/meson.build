# Checks of the files in deploy/ that need no running server.
foreach t : ['rules', 'dashboard', 'runbooks']
  test('deploy/' + t, test_python, args: files(t + '_test.py'), depends: pinfold,
    env: servers_env, suite: ['system', 'once'] + (t == 'rules' ? ['more'] : []), timeout: 300)
endforeach
test('deploy/rules_lint', test_python, args: [files('rules_test.py'), '-k', 'test_check_', '-k', 'every_alert'],
  depends: pinfold, env: servers_env, suite: ['system', 'once'], timeout: 300)
