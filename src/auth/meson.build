crypto = dependency('libcrypto', version: '>=3')

auth_needs = [base, model, json, crypto, dependency('hogweed'), dependency('libargon2'),
  dependency('libsecp256k1', version: '>=0.2')]
auth = declare_dependency(
  link_with: static_library('auth',
    'api_key.c',
    'bytes.c',
    'did.c',
    'ethereum.c',
    'issuer.c',
    'jwt.c',
    'keyring.c',
    'password.c',
    'password_hash.c',
    'policy.c',
    'public_key.c',
    'roles.c',
    'sign_in_message.c',
    'signature.c',
    'totp.c',
    include_directories: inc, dependencies: auth_needs),
  include_directories: inc, dependencies: auth_needs)

foreach t : ['api_key', 'bytes', 'did', 'jwt', 'password', 'policy', 'public_key', 'sign_in_message', 'signature', 'totp']
  test('auth/' + t, executable(t + '_test', t + '_test.c', dependencies: [auth, cmocka]),
    suite: 'unit')
endforeach
