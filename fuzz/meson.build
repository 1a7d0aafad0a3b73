# One target a decoder: libFuzzer with -Dfuzz=true (clang; best together with
# -Db_sanitize=address,undefined), else its corpus is replayed as a test.
#	ninja -C build-fuzz && build-fuzz/fuzz/fuzz_cid fuzz/corpus/cid

# These functions are replaced by the target's __wrap_NAME.
wrap = {}
foreach group, functions : {
  'connect': ['connect'],
  'consume': ['http_response_consume'],
  'fetch': ['fetch_url'],
  'fetch_body': ['fetch_body'],
  'invoke': ['grpc_invoke'],
  'nats_call': ['nats_api_call'],
  'nats_connection': ['nats_open', 'nats_close', 'nats_publish', 'nats_wait', 'nats_next', 'nats_reply_tag'],
  'wait': ['http_response_keep_connection', 'http_response_wait', 'http_token_wake', 'http_token_release'],
}
  wrap += {group: declare_dependency(link_args: '-Wl,--wrap=' + ',--wrap='.join(functions))}
endforeach
hub_harness = declare_dependency(sources: 'hub_harness.c', dependencies: [remote, store_mem, wrap['wait']])
provider_harness = declare_dependency(sources: 'provider_harness.c',
  dependencies: [role_billing, store_mem, wrap['fetch']])

# name of fuzz_<name>.c and of corpus/<name>/: the library it needs
fuzz_targets = {
  'api_key': auth,
  'did_document': auth,
  'issuer': auth,
  'jwks': auth,
  'jwt': auth,
  'keyring': auth,
  'policy': auth,
  'sign_in_message': auth,
  'audit_body': service,
  'account_text': service,
  'backup_stream': backup,
  'holds': service,
  'follow': service,
  'ipns': content,
  'scrub_state': service,
  'auth_reply': role_auth,
  'auth_wire': role_auth,
  'oidc_discovery': [service, wrap['fetch_body']],
  'price': billing,
  'billing_document': billing,
  'payment_text': billing,
  'usage_event': store,
  'opa_reply': service,
  'session_token': service,
  'json': json,
  'forwarded': [api, store],
  'gateway': [api, store],
  'pin_json': [api, store],
  'query': [api, store],
  'car_reader': interop,
  'upload_body': interop,
  'cid': model,
  'cluster_pin': model,
  'cluster_pin_json': interop,
  'config_file': config,
  'size': config,
  'cql_handshake': cql,
  'cql_response': cql,
  'cql_ring': cql,
  'cql_tablet': cql,
  'cursor': store,
  'ignore_rules': declare_dependency(sources: '../src/cli/ignore_rules.c', dependencies: base),
  'import_pin': interop,
  'list_reader': interop,
  'reference': kubo,
  'retry_after': http_client,
  'text_input': base,
  'log_file': store_rocksdb,
  'pin_file': declare_dependency(sources: '../src/cli/migrate/pin_file.c', dependencies: interop),
  'pin_name': role,
  'scan_position': [store, store_mem],
  'scylla_row': store_scylla,
  'server_file': server,
  'service_json': config,
  'state_entry': store,
  'store_files': store_rocksdb,
  'store_key': store_kv,
  'store_value': store_kv,
  'dnsaddr': role,
  'duration': model,
  'multiaddr': model,
  'kubo_exchange': kubo,
  'kubo_http': kubo,
  'kubo_reply': kubo,
  'bus_json': bus,
  'event_id': bus,
  'grpc': grpc,
  'grpc_reflection': [grpc, wrap['consume']],
  'grpc_reply': [grpc, wrap['connect']],
  'agent_reply': [remote, fake_kubo, wrap['invoke']],
  'server_batch': hub_harness,
  'worker_batch': hub_harness,
  'nats_message': [bus, wrap['nats_connection']],
  'nats_reply': [bus, wrap['nats_call']],
  'evm_reply': provider_harness,
  'provider_reply': provider_harness,
  'stripe_reply': provider_harness,
  'ic_query': api,
  'http2': grpc,
  'http1': http1,
  'http_cookie': http1,
  'http_list': http1,
  'migration': migrate,
  'multibase': model,
  'multihash': model,
  'origin_filter': model,
  'peer_id': model,
  'time_text': model,
  'traceparent': tracing,
  'ulid': model,
  'utf8': model,
  'url': http1,
  'varint': model,
}

foreach name, library : fuzz_targets
  source = 'fuzz_' + name + '.c'
  if get_option('fuzz')
    executable('fuzz_' + name, source, dependencies: library, link_args: '-fsanitize=fuzzer')
  else
    test('fuzz/' + name,
      executable('fuzz_' + name, source, 'replay_main.c', dependencies: library),
      args: meson.current_source_dir() / 'corpus' / name, suite: 'fuzz')
  endif
endforeach
