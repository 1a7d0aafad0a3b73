# Every feature against every operation.
foreach name, class : {'backup': 'Backup', 'fire_drill': 'FireDrill', 'move': 'Move', 'secrets': 'Secrets',
    'removals': 'Removals'}
  test('matrix/' + name, test_python, args: [files('matrix_test.py'), class], env: compat_env,
    depends: [pinfold, fake_kubo_server, skew_clock, document_kinds], suite: ['system', 'once', 'more'], timeout: 900,
    priority: 20)
endforeach
test('lint/document_kinds', test_python, args: files('kinds_test.py'), env: compat_env, suite: 'style')
