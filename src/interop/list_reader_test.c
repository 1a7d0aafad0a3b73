#include "interop/list_reader.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/rand.h"

#define A        "QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG"
#define B        "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
#define ID       "01ARZ3NDEKTSV4RRFFQ69G5FAV"
#define IPNS_KEY "k51qzi5uqu5dlsr7wl94359tbhaxhacz9ninrkj99zhhs2jdcmoqhujz0n27rh"
#define HEX      "d9d295bde21f422d471a90f2a37ec53049fdf3e5fa3ee2e8f20e10003da429e7"
#define TWO      "{'cid':'" A "'}{'cid':'" B "'}"
#define NAMED    "{'cid':'" A "','name':'a b'}"

/* `result` is a prefix of the transcript: entries with ' for ", then "!refusal", "?error", "#note". */
static const struct example {
	enum list_use use;
	const char *input, *result;
} examples[] = {
	{ LIST_PIN_ADD, "\xef\xbb\xbf# mine\r\n\r\n " A " \r\n" B, TWO "." },
	{ LIST_PIN_ADD, "\"" A "\"\n'" B "'\n", TWO "." },
	{ LIST_PIN_ADD, "\"" A "\",\n" B "/\n", TWO "." },
	{ LIST_PIN_ADD, "https://g.example/ipfs/" A "?filename=a\nhttps://" B ".ipfs.g.example/",
	  TWO "." },
	{ LIST_PIN_ADD, "ipfs://ipfs/" A "\n/ipfs/" B, TWO "." },
	{ LIST_PIN_ADD, "/ipfs/" A "/sub/f.txt", "!1 This is a path" },
	{ LIST_PIN_ADD, A " a b", NAMED "." },
	{ LIST_PIN_ADD, A " a, b", "{'cid':'" A "','name':'a, b'}." },
	{ LIST_PIN_ADD, A ",a b", NAMED "." },
	{ LIST_PIN_ADD, "added " A " a b", NAMED "." },
	{ LIST_PIN_ADD, A "\tpinned\ta b", NAMED "#Ignored the status" },
	{ LIST_PIN_ADD, B " indirect\n" A " direct a",
	  "{'cid':'" A "','mode':'direct','name':'a'}#Skipped indirect" },
	{ LIST_PIN_ADD, A " direct", "{'cid':'" A "','mode':'direct'}." },
	{ LIST_PIN_ADD, A " indirect through " B, "#Skipped indirect" },
	{ LIST_PIN_ADD, A " direct mail", "!1 The word \"direct\"" },
	{ LIST_PIN_ADD, A " indirect costs", "{'cid':'" A "','name':'indirect costs'}." },
	{ LIST_PIN_ADD, "added " A " direct debit", "{'cid':'" A "','name':'direct debit'}." },
	{ LIST_PIN_ADD, "added " A " indirect", "{'cid':'" A "','name':'indirect'}." },
	{ LIST_PIN_ADD, "cid,name\n" A ",\"Best of\" 2020\n" B ",\"b\"", "?line 2: Text follows" },
	{ LIST_PIN_ADD, "cid,name\n" A ",\"a\n" B ",\"b\"", "?line 2: Text follows" },
	{ LIST_PIN_ADD, "cid,name\n" A ",5\" disk\n" B ", \"\"\"b\"\"\" \r\n",
	  "{'cid':'" A "','name':'5\\' disk'}{'cid':'" B "','name':'\\'b\\''}." },
	{ LIST_PIN_ADD, A " | a b | PIN | Repl. Factor: 1--2 | Allocations: [x] | Recursive |",
	  NAMED "#Read only" },
	{ LIST_PIN_ADD, A " | a b:\n    > peer : PINNED | 2024", NAMED "#Read only" },
	{ LIST_PIN_ADD, "```csv\ncid\n" A "\n" B "\n```", TWO "." },
	{ LIST_PIN_ADD, "CID\n" A "\n" B, TWO "." },
	{ LIST_PIN_ADD, "My pins\n\nName;IPFS Hash\n\"a b\";" A "\n;\n",
	  NAMED "#Skipped the text" },
	{ LIST_PIN_ADD, "#,cid\n1," A "\n2," B, TWO "#Ignored the column" },
	{ LIST_PIN_ADD, "name\tcid\n\t" A "\n\t" B, TWO "." },
	{ LIST_PIN_ADD, "cid,name\n" A ",\"a,\n\n#b\"", "{'cid':'" A "','name':'a,\\n\\n#b'}." },
	{ LIST_PIN_ADD, "cid,replicas,tags,priority\n" A ",2-3,\"x, y\",5",
	  "{'cid':'" A "','priority':5,'replicas':{'max':3,'min':2},'tags':['x','y']}." },
	{ LIST_PIN_ADD, "cid,name\n" A ",a,b", "!2 The row has 3 fields" },
	{ LIST_PIN_ADD, "cid,name\n" A ",\"a", "?line 2: A quote is never closed" },
	{ LIST_PIN_ADD, "cid,CID\n" A "," B, "?line 1: The header has two columns" },
	{ LIST_PIN_ADD, "n,link\n1," A, "?line 1: The header has no column" },
	{ LIST_PIN_ADD, "1," A ",x\n2," B ",y", "?line 1: The list has several columns" },
	{ LIST_PIN_ADD, "a b," A "\n\"c;d\";" B, NAMED "{'cid':'" B "','name':'c;d'}." },
	{ LIST_PIN_ADD, B "x," A, "?line 1: The list has several columns" },
	{ LIST_PIN_RM, "a," A, "?line 1: The list has several columns" },
	{ LIST_PIN_ADD, "cid,Copies,Gateway,Zone,node-tag,tag\n" A ",3,Off,eu,ssd,\"x,y\"",
	  "{'cid':'" A "','gateway':'off','peer_tags':['ssd'],'replicas':3,'tags':['x','y'],"
	  "'zones':['eu']}." },
	{ LIST_PIN_ADD, "cid,gateway\n" A ",http://localhost:8080",
	  "{'cid':'" A "'}#Ignored addresses in the column" },
	{ LIST_PIN_ADD, "cid,gateway\n" A ",https://g.example/",
	  "{'cid':'" A "'}#Ignored addresses in the column" },
	{ LIST_PIN_ADD, "{\"cid\":\"" A "\",\"copies\":\"2-3\",\"zone\":\"eu\",\"tag\":[\"x\"]}",
	  "{'cid':'" A "','replicas':{'max':3,'min':2},'tags':['x'],'zones':['eu']}." },
	{ LIST_PIN_ADD, "{\"cid\":\"" A "\",\"copies\":2,\"replicas\":3}",
	  "{'cid':'" A "','copies':2,'replicas':3}." },
	{ LIST_PIN_ADD, "name,cid,image\na b," A ",ipfs://" B,
	  NAMED "#Ignored the column \"image\"#Did not pin the CIDs in the column \"image\"" },
	{ LIST_PIN_ADD, "pins:\n  - name: a\n    cid: " A, "?line 3: The list is YAML" },
	{ LIST_PIN_ADD, "---\n- cid: " A "\n  name: a", "?line 2: The list is YAML" },
	{ LIST_PIN_RM, "- " A "\n- " B, "?line 1: The list is YAML" },
	{ LIST_DENY, "[{\"anchor\": \"" HEX "\"}]", "{'digest':'//" HEX "'}." },
	{ LIST_PIN_ADD, A " " B, TWO "." },
	{ LIST_PIN_ADD, A "," B "," A "\n" B ";" A "\t" B, TWO TWO TWO "." },
	{ LIST_PIN_ADD, A ", " B ",", TWO "." },
	{ LIST_PIN_ADD, "\"" A "\", '" B "'", TWO "." },
	{ LIST_PIN_ADD, A " | " B, TWO "." },
	{ LIST_PIN_ADD, A " | " B " | PIN | Recursive |", "{'cid':'" A "','name':'" B "'}#Read" },
	{ LIST_PIN_ADD, A " | " B ":", "{'cid':'" A "','name':'" B "'}#Read" },
	{ LIST_PIN_ADD, A ",\xc2\xa0" B, TWO "." },
	{ LIST_PIN_ADD, "ipfs://" A " https://g.example/ipfs/" B "?filename=b", TWO "." },
	{ LIST_PIN_ADD, A ",/ipfs/" B "/x", "{'cid':'" A "'}!1 This is a path" },
	{ LIST_PIN_ADD, A "," A, "{'cid':'" A "','name':'" A "'}." },
	{ LIST_PIN_ADD, A " \"" B "\"", "{'cid':'" A "','name':'" B "'}." },
	{ LIST_PIN_ADD, "added " A " " B, "{'cid':'" A "','name':'" B "'}." },
	{ LIST_PIN_ADD, A " " B " a", "?line 1: The line has several CIDs, but \"a\" is not one" },
	{ LIST_PIN_ADD, A "," B ",bafy",
	  "?line 1: The line has several CIDs, but \"bafy\" is not" },
	{ LIST_PIN_ADD, A "\n" A "," B ",x", "{'cid':'" A "'}!2 The line has several CIDs" },
	{ LIST_DENY, A "," HEX, "{'cid':'" A "'}{'digest':'" HEX "'}." },
	{ LIST_DENY, "/ipfs/" A "/* /ipfs/" B, TWO "." },
	{ LIST_PIN_RM, ID "," ID " " ID, "{'id':'" ID "'}{'id':'" ID "'}{'id':'" ID "'}." },
	{ LIST_PIN_RM, A "," B, "?line 1: Only pin IDs can share a line" },
	{ LIST_PIN_RM, ID " " B, "?line 1: Only pin IDs can share a line" },
	{ LIST_PIN_ADD, A "\n" B " caf\xe9\n" B, "{'cid':'" A "'}?line 2: The input is not UTF-8" },
	{ LIST_PIN_ADD, "Title\nPK\x03\x04\xff\n\xff\n", "?line 2: The input is not UTF-8" },
	{ LIST_PIN_RM, "{\n\"pins\": [\n\"\xe9\"]}", "?line 3: The input is not UTF-8" },
	{ LIST_PIN_ADD, "[\n \"" A "\",\n {\"cid\":\n\"" B "\", \"name\": null}, 7]",
	  TWO "!4 Expected a CID" },
	{ LIST_PIN_ADD, "[\"" A "\",", "{'cid':'" A "'}?line 1: The input ends inside" },
	{ LIST_PIN_ADD, "{\n \"Keys\": {\"" A "\": {\"Name\": \"a b\"}}\n}\n", NAMED "." },
	{ LIST_PIN_ADD, "{\"Cid\":\"" A "\",\"Name\":\"a b\"}", NAMED "." },
	{ LIST_PIN_ADD, "{\"cid\":{\"/\":\"" A "\"},\"name\":\"a b\",\"replication_factor_min\":1}",
	  NAMED "#Read only" },
	{ LIST_PIN_ADD,
	  "{\"count\":1,\"results\":[{\"requestid\":\"x\",\"pin\":{\"cid\":\"" A "\"}}]}",
	  "{'cid':'" A "'}." },
	{ LIST_PIN_ADD,
	  "{\"cid\":\"" A "\",\"name\":\"a b\",\"pins\":[{\"status\":\"Pinned\"}],\"deals\":[]}",
	  NAMED "#Read only" },
	{ LIST_PIN_ADD,
	  "{\"count\":2,\"rows\":[{\"ipfs_pin_hash\":\"" B
	  "\",\"date_unpinned\":\"2024-01-01\"},{\"ipfs_pin_hash\":\"" A
	  "\",\"metadata\":{\"name\":\"a b\"}}]}",
	  NAMED "#Skipped pins that are marked" },
	{ LIST_PIN_ADD,
	  "{\"data\":{\"files\":[{\"id\":\"x\",\"cid\":\"" A
	  "\",\"keyvalues\":{\"n\":7,\"z\":null}}]}}",
	  "{'cid':'" A "','meta':{'n':'7'}}#" },
	{ LIST_PIN_ADD,
	  "{\"root\":{\"/\":\"" A "\"},\"shards\":[]}\n{\"results\":[{\"root\":\"" B "\"}]}",
	  TWO "#Read only" },
	{ LIST_PIN_ADD, "{\"ok\":true,\"value\":[{\"cid\":\"" A "\",\"pin\":{\"name\":\"a b\"}}]}",
	  NAMED "#Read only" },
	{ LIST_PIN_ADD, "{\"cid\":\"" A "\",\"name\":\"\",\"pin\":{\"name\":\"a b\"}}",
	  NAMED "#Read only" },
	{ LIST_PIN_ADD, "{\"cid\":\"" A "\",\"pins\":[],\"metadata\":{\"k\":\"v\"}}",
	  "{'cid':'" A "','meta':{'k':'v'}}#" },
	{ LIST_PIN_ADD,
	  "{\"cid\":\"" A "\",\"created_at\":\"2020\",\"expires\":\"2028-03-31\",\"replicas\":2}",
	  "{'cid':'" A "','expires':'2028-03-31','replicas':2}#" },
	{ LIST_PIN_ADD, "{\"ok\":true,\"value\":{\"cid\":\"" A "\",\"name\":\"a b\",\"files\":[]}}",
	  NAMED "#Read only" },
	{ LIST_PIN_ADD,
	  "cid,name,date_unpinned,status\n" A ",a b,null,\n" B ",,2024-01-01,\n" B ",,,Unpinned",
	  NAMED "#Skipped pins that are marked" },
	{ LIST_PIN_ADD, "cid;keyvalues;expiry\n" A ";{\"k\":\"v\"};Never",
	  "{'cid':'" A "','expires':null,'meta':{'k':'v'}}." },
	{ LIST_DENY, "{\"cid\":\"" A "\",\"pins\":[],\"date_unpinned\":\"2024-01-01\"}",
	  "{'cid':'" A "'}." },
	{ LIST_PIN_ADD, A "\n{broken\n" B, "{'cid':'" A "'}!2 Invalid JSON" },
	{ LIST_PIN_RM, "{\n\"pins\": [\n\"" A "\",\n", "!1 Invalid JSON" },
	{ LIST_PIN_RM, ID "\n" A, "{'id':'" ID "'}{'cid':'" A "'}." },
	{ LIST_PIN_RM, "id,cid\n" ID "," A "\n7," B, "{'id':'" ID "'}{'cid':'" B "'}." },
	{ LIST_PIN_RM, "id,cid\n#" ID "," A "\n," B, "{'cid':'" B "'}." },
	{ LIST_PIN_RM, "#,cid\n#1," A "\n2," B, "{'cid':'" B "'}#Ignored the column" },
	{ LIST_PIN_RM, "id,cid\n" ID "X," A, "!2 The id column" },
	{ LIST_PIN_RM, "ID    CID   STATUS\n" ID "  " A "  pinned", "{'id':'" ID "'}." },
	{ LIST_DENY, HEX "\n//" HEX "\n//" A,
	  "{'digest':'" HEX "'}{'digest':'//" HEX "'}{'digest':'//" A "'}." },
	{ LIST_DENY, "version: 1\nname: a, b\n---\n/ipfs/" A "/*\n/ipfs/" B,
	  TWO "#Skipped the header" },
	{ LIST_DENY, "/ipfs/" A "/a*", "#Skipped rules for a path" },
	{ LIST_DENY, "!/ipfs/" A, "#Skipped allow rules" },
	{ LIST_DENY, "/ipns/a.example", "#Skipped IPNS" },
	{ LIST_DENY, "/ipns/" IPNS_KEY "/a", "#Skipped IPNS" },
	{ LIST_DENY, "/ipns/" IPNS_KEY "\n/ipns/" IPNS_KEY "/*",
	  "{'cid':'" IPNS_KEY "'}{'cid':'" IPNS_KEY "'}." },
	{ LIST_DENY, "//gW813G35CnLsy7gRYYHuf63hrz71U1xoLFDVeV7actx6oX", "#Skipped hashed rules" },
};

static void on_entry(void *out, uint64_t line UNUSED, json_t *entry)
{
	char *text = json_dumps(entry, JSON_COMPACT | JSON_SORT_KEYS);

	for (const char *c = text; *c; c++)
		buf_add_byte(out, *c == '"' ? '\'' : (uint8_t)*c);
	free(text);
}

static void on_refused(void *out, uint64_t line, const char *why)
{
	buf_printf(out, "!%d %s", (int)line, why);
}

/* Feeds the input in random pieces; the transcript ends with a full stop. */
static void transcribe(const struct example *example, struct rand *rand, struct buf *out)
{
	CLEANUP(list_reader_free)
	struct list_reader *reader =
		list_reader_new(example->use, &(struct list_handler){ out, on_entry, on_refused });
	struct slice rest = slice_str(example->input);
	const struct list_note *notes;
	struct err err;
	bool ok = true;

	for (size_t n = 1; ok && n > 0; rest = SLICE_OF(rest.ptr + n, rest.len - n)) {
		n = rest.len ? 1 + rand_below(rand, rest.len) : 0;
		ok = list_reader_feed(reader, SLICE_OF(rest.ptr, n), n == 0, &err);
	}
	if (!ok)
		buf_printf(out, "?%s", err.text);
	for (size_t i = 0; i < list_reader_notes(reader, &notes); i++)
		buf_printf(out, "#%s", notes[i].text);
	buf_add_byte(out, '.');
}

static void each_form_is_read_however_the_input_is_split(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (size_t i = 0; i < 50 * ARRAY_LEN(examples); i++) {
		const struct example *example = &examples[i % ARRAY_LEN(examples)];
		CLEANUP(buf_free) struct buf out = { 0 };

		transcribe(example, &rand.base, &out);
		if (!slice_starts_with(buf_slice(&out), example->result))
			fail_msg("%s\ngave %.*s", example->input, SLICE_FMT(buf_slice(&out)));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_form_is_read_however_the_input_is_split),
	};

	return cmocka_run_group_tests_name("interop/list_reader", tests, NULL, NULL);
}
