/* Names, their labels and key files, the values of their records, and Kubo's description of a record. */
#include "fuzz_target.h"

#include "content/names.h"
#include "service/documents.h"
#include "service/follows/ipns_key.h"
#include "service/follows/ipns_key_import.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(json_decref) json_t *reply = json_loadb((const char *)data, size, 0, NULL);
	struct slice text = SLICE_OF(data, size);
	struct ipns_name name, same;
	struct ipns_record record;
	struct name_value value;
	struct site_label label;
	struct ipns_key key;
	struct err err;

	if (ipns_name_parse(text, &name, &err)) {
		assert(ipns_name_parse(slice_str(name.text), &same, &err));
		assert(same.is_key == name.is_key && strcmp(same.text, name.text) == 0);
	}
	if (site_label_parse(text, &label, &err))
		assert(strlen(label.text) == size && !strchr(label.text, '.'));
	if (ipns_key_import(text, &key, &err))
		assert(ipns_name_parse(slice_str(ipns_key_name(&key).text), &name, &err));
	if (name_record_decode(reply, &record, &text, &err))
		assert(record.sequence >= 0 && record.valid_until >= 0);
	if (name_value_parse(text, &value, &err))
		assert(value.path.len == 0 || value.path.ptr[0] == '/');
	return 0;
}
