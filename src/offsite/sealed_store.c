#include "offsite/sealed_store.h"

#include <argon2.h>
#include <openssl/evp.h>
#include <stdlib.h>

#include "backup/sender.h"
#include "base/alloc.h"
#include "offsite/s3_request.h"

#define SALT_BYTES    16
#define TAG_BYTES     16
#define ARGON2_PASSES 3
#define ARGON2_KIB    (64 << 10)
#define NAME_EXAMPLE  "00000001-20270102T030405Z"
#define DATE_AT       strlen("00000001-")
#define DATE_LEN      strlen("20270102")

struct sealing_keys {
	struct digest cipher, check;
};

static struct sealing_keys derive_keys(const char *passphrase, const uint8_t salt[SALT_BYTES])
{
	struct sealing_keys keys;

	if (argon2id_hash_raw(ARGON2_PASSES, ARGON2_KIB, 1, passphrase, strlen(passphrase), salt,
			      SALT_BYTES, &keys, sizeof(keys)) != ARGON2_OK)
		alloc_failed((size_t)ARGON2_KIB << 10);
	return keys;
}

static bool unlock(const struct manifest *m, const char *passphrase, struct sealing_keys *out,
		   struct err *err)
{
	if (m->n_parts == 0 || m->salt.len != SALT_BYTES)
		return err_set(err, ERR_CORRUPT, "the manifest is malformed");
	*out = derive_keys(passphrase, m->salt.ptr);
	return secret_eq(m->key_check, digest_slice(&out->check)) ||
	       err_set(err, ERR_DENIED, "it was encrypted with another offsite.backup_key");
}

/* Works in place on a part that ends with its tag. */
static bool apply_cipher(const struct digest *key, uint64_t number, bool encrypts, struct buf *part)
{
	EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
	uint8_t nonce[12] = { 0 }, *tag = part->ptr + part->len - TAG_BYTES;
	bool ok;
	int n;

	for (size_t i = 0; i < sizeof(number); i++)
		nonce[i] = (uint8_t)(number >> 8 * i);
	ok = ctx &&
	     EVP_CipherInit_ex(ctx, EVP_chacha20_poly1305(), NULL, key->bytes, nonce, encrypts);
	ok = ok && EVP_CipherUpdate(ctx, part->ptr, &n, part->ptr, (int)(tag - part->ptr));
	if (encrypts)
		ok = ok && EVP_CipherFinal_ex(ctx, tag, &n) &&
		     EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, TAG_BYTES, tag);
	else
		ok = ok && EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, TAG_BYTES, tag) &&
		     EVP_CipherFinal_ex(ctx, tag, &n);
	EVP_CIPHER_CTX_free(ctx);
	return ok;
}

static struct folder folder_of(struct archive a, const char *name, struct arena *mem)
{
	return archive_folder(a, arena_printf(mem, ARCHIVE_STORE "/%s", name), NULL, mem);
}

bool sealed_list(struct archive a, struct arena *mem, struct sealed_backups *out, struct err *err)
{
	struct object_page page;

	if (!objects_list_all(a.objects, archive_folder(a, ARCHIVE_STORE, NULL, mem).path, mem,
			      &page, err))
		return false;
	*out = (struct sealed_backups){ .at = arena_new_array(mem, struct sealed_backup, page.n) };
	for (size_t i = page.n; i-- > 0;) {
		struct sealed_backup backup = { .name = page.at[i].name,
						.folder = folder_of(a, page.at[i].name, mem) };

		if (!page.at[i].is_folder || strlen(backup.name) != strlen(NAME_EXAMPLE))
			continue;
		backup.is_malformed =
			!folder_read_manifest(backup.folder, mem, &backup.manifest, err);
		if (backup.is_malformed && err->code != ERR_CORRUPT)
			return false;
		out->at[out->n++] = backup;
	}
	return true;
}

bool sealed_is_current(struct sealed_backups list, const char *passphrase, int64_t now_us)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct sealing_keys keys;

	if (list.n == 0 || strncmp(list.at[0].name + DATE_AT, s3_time(now_us, mem), DATE_LEN) != 0)
		return false;
	return unlock(&list.at[0].manifest, passphrase, &keys, &(struct err){ 0 });
}

static bool fill_part(struct backup_sender *sender, struct byte_sink pace, struct buf *part,
		      bool *done, struct err *err)
{
	while (!*done && part->len < PART_BYTES / 2) {
		const size_t start = part->len;

		if (!backup_sender_next(sender, part, done, err) ||
		    !pace.put(pace.ctx, SLICE_OF(part->ptr + start, part->len - start), err))
			return false;
	}
	buf_add(part, (uint8_t[TAG_BYTES]){ 0 }, TAG_BYTES);
	return true;
}

bool sealed_write(struct archive a, struct sealed_backups list, const char *passphrase,
		  int64_t now_us, struct backup_sender *sender, struct byte_sink pace,
		  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const unsigned long serial = list.n > 0 ? strtoul(list.at[0].name, NULL, 10) + 1 : 1;
	struct part_writer writer = {
		.folder = folder_of(a, arena_printf(mem, "%08lu-%s", serial, s3_time(now_us, mem)),
				    mem),
		.suffix = ".enc"
	};
	bool ok = true, done = false;
	uint8_t salt[SALT_BYTES];
	struct sealing_keys keys;
	struct manifest manifest;
	struct rand rand;

	rand_init_system(&rand);
	rand_fill(&rand, salt, sizeof(salt));
	keys = derive_keys(passphrase, salt);
	manifest = (struct manifest){ .salt = SLICE_OF(salt, sizeof(salt)),
				      .key_check = digest_slice(&keys.check) };
	for (uint64_t number = 0; ok && !done; number++) {
		ok = fill_part(sender, pace, &writer.next, &done, err);
		if (ok && !apply_cipher(&keys.cipher, number, true, &writer.next))
			ok = err_set(err, ERR_INTERNAL,
				     "OpenSSL cannot encrypt with ChaCha20-Poly1305");
		ok = ok && (done ? part_writer_finish(&writer, &manifest, err)
				 : part_writer_flush(&writer, err));
	}
	part_writer_close(&writer);
	return ok;
}

bool sealed_read(const struct sealed_backup *backup, const char *passphrase, struct byte_sink sink,
		 struct err *err)
{
	const struct manifest *m = &backup->manifest;
	CLEANUP(buf_free) struct buf part = { 0 };
	struct sealing_keys keys;

	if (!unlock(m, passphrase, &keys, err))
		return false;
	for (size_t i = 0; i < m->n_parts; i++) {
		if (!folder_read_part(backup->folder, &m->parts[i], &part, err))
			return false;
		if (part.len < TAG_BYTES || !apply_cipher(&keys.cipher, i, false, &part))
			return err_set(err, ERR_CORRUPT, "the part %s was altered",
				       m->parts[i].name);
		if (!sink.put(sink.ctx, SLICE_OF(part.ptr, part.len - TAG_BYTES), err))
			return false;
	}
	return true;
}

bool sealed_is_kept(struct sealed_backups list, size_t i)
{
	const char *newer_date = "";
	size_t n_days = 0, n_newer = 0;

	for (size_t k = 0; k < i; k++) {
		if (list.at[k].manifest.n_parts == 0)
			continue;
		n_newer++;
		n_days += strncmp(list.at[k].name + DATE_AT, newer_date, DATE_LEN) != 0;
		newer_date = list.at[k].name + DATE_AT;
	}
	if (list.at[i].manifest.n_parts == 0 || n_days >= SEALED_DAYS)
		return false;
	return n_newer < 2 || strncmp(list.at[i].name + DATE_AT, newer_date, DATE_LEN) != 0;
}
