# One target a decoder: libFuzzer with -Dfuzz=true (clang; best together with
# -Db_sanitize=address,undefined), else its corpus is replayed as a test.
#	ninja -C build-fuzz && build-fuzz/fuzz/fuzz_cid fuzz/corpus/cid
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
  'auth_wire': role_auth,
  'price': billing,
  'payment_text': billing,
  'usage_event': store,
  'opa_reply': service,
  'session_token': service,
  'json': json,
  'pin_json': [api, store],
  'query': [api, store],
  'car_root': interop,
  'cid': model,
  'cluster_pin': model,
  'cluster_pin_json': interop,
  'config_file': config,
  'cql_handshake': cql,
  'cql_response': cql,
  'cql_ring': cql,
  'cql_tablet': cql,
  'cursor': store,
  'import_pin': interop,
  'list_reader': interop,
  'reference': kubo,
  'text_input': base,
  'log_file': store_rocksdb,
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
  'kubo_reply': kubo,
  'bus_json': bus,
  'event_id': service,
  'grpc': grpc,
  'http1': http1,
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
