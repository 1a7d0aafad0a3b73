// Manages pins with kubo-rpc-client, and prints the results.  Arguments: URL AUTHORIZATION CID.
import { create, CID } from "kubo-rpc-client";

const [url, authorization, text] = process.argv.slice(2);
const ipfs = create({ url, headers: { authorization } });
const block = CID.parse(text);
const results = [];

async function all(iterable, describe) {
  const items = [];
  for await (const item of iterable) items.push(describe(item));
  return items.sort();
}

async function note(name, result) {
  results.push([name, result, await all(ipfs.pin.ls(), (pin) => `${pin.cid} ${pin.type}`)]);
}

const file = await ipfs.add("from a script");
await note("add", String(file.cid));
const tree = [
  { path: "d/a", content: "a" },
  { path: "d/b", content: "b" },
];
await note("addAll", await all(ipfs.addAll(tree, { cidVersion: 1 }), (entry) => `${entry.path} ${entry.cid}`));
await note("cat", (await all(ipfs.cat(file.cid), (bytes) => Buffer.from(bytes).toString())).join(""));
await note("dag.put", String(await ipfs.dag.put({ n: 1 }, { pin: true })));
await note("block.put", String(await ipfs.block.put(Buffer.from("a block"), { pin: true })));
const hex = (bytes) => Buffer.from(bytes).toString("hex");
const directory = await ipfs.add(tree[0], { cidVersion: 1 });
await note("ls", await all(ipfs.ls(directory.cid), (entry) => `${entry.name} ${entry.size} ${entry.cid}`));
for await (const entry of ipfs.ls(directory.cid)) await note("cat of an entry", await all(ipfs.cat(entry.cid), hex));
await note("files.stat", (await ipfs.files.stat(`/ipfs/${directory.cid}/a`)).size);
await note("block.get", hex(await ipfs.block.get(file.cid)));
await note("block.stat", (await ipfs.block.stat(file.cid)).size);
await note("dag.get", (await ipfs.dag.get(directory.cid)).value.Links.length);
const car = [];
for await (const piece of ipfs.dag.export(file.cid)) car.push(piece);
await note("dag.export", hex(Buffer.concat(car)));
await note("dag.import", await all(ipfs.dag.import([Buffer.concat(car)]), ({ root }) => `${root.cid} ${root.pinErrorMsg}`));
await note("pin.update", (await ipfs.pin.update(file.cid, block)).map(String));
await note("pin.add", String(await ipfs.pin.add(file.cid)));
await note("pin.ls", await all(ipfs.pin.ls({ paths: [file.cid] }), (pin) => `${pin.cid} ${pin.type}`));
await note("pin.rm", String(await ipfs.pin.rm(block)));
await note("pin.rm again", await ipfs.pin.rm(block).catch((error) => /not part of the pinset/.test(error.message)));
console.log(JSON.stringify(results));
