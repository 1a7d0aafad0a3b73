# Decoders against independent ones.
verdicts = executable('verdicts', 'verdicts.c', dependencies: model)
foreach name, referee : {
  'cid': 'referee',
  'multihash': 'referee',
  'multiaddr': 'referee',
  'peer_id': 'referee',
  'ulid': 'referee',
  'time': 'referee',
  'duration': 'referee',
  'cluster_pin': 'cluster_referee',
}
  test('differential/' + name, find_program(name + '_differential.py'),
    args: [verdicts, meson.current_source_dir() / referee],
    suite: ['system'] + [referee == 'referee' ? 'more' : 'full'], timeout: 300)
endforeach
