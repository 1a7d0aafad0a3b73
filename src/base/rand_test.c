#include "base/rand.h"

#include <link.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/attr.h"

static int compare(const void *a, const void *b)
{
	const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

static void system_numbers_do_not_repeat_across_refills(void **state UNUSED)
{
	uint64_t numbers[1000];
	struct rand rand;
	uint8_t odd[7];

	rand_init_system(&rand);
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
		rand_fill(&rand, odd, i % sizeof(odd));
		numbers[i] = rand_u64(&rand);
	}
	qsort(numbers, ARRAY_LEN(numbers), sizeof(*numbers), compare);
	for (size_t i = 1; i < ARRAY_LEN(numbers); i++)
		assert_true(numbers[i - 1] != numbers[i]);
}

static uint64_t number_of_a_child(struct rand *rand)
{
	uint64_t number;
	int ends[2];
	pid_t child;

	assert_int_equal(pipe(ends), 0);
	child = fork();
	if (child == 0) {
		number = rand_u64(rand);
		_exit(write(ends[1], &number, sizeof(number)) < 0);
	}
	assert_int_equal(read(ends[0], &number, sizeof(number)), sizeof(number));
	assert_int_equal(waitpid(child, NULL, 0), child);
	close(ends[0]);
	close(ends[1]);
	return number;
}

static void a_forked_child_gets_other_numbers(void **state UNUSED)
{
	struct rand rand;

	rand_init_system(&rand);
	for (int i = 0; i < 3; i++) {
		const uint64_t theirs = number_of_a_child(&rand);

		assert_true(rand_u64(&rand) != theirs);
	}
}

/* Returns 1 if the calling thread's variables of this module contain the number. */
static int thread_data_has(struct dl_phdr_info *module, size_t size UNUSED, void *number)
{
	for (size_t i = 0; module->dlpi_tls_data && i < module->dlpi_phnum; i++)
		if (module->dlpi_phdr[i].p_type == PT_TLS &&
		    memmem(module->dlpi_tls_data, module->dlpi_phdr[i].p_memsz, number,
			   sizeof(uint64_t)))
			return 1;
	return 0;
}

/* The characters of an API key are drawn as numbers. */
static void a_returned_number_does_not_stay_in_memory(void **state UNUSED)
{
	struct rand rand;
	uint64_t number;

	rand_init_system(&rand);
	number = rand_u64(&rand);
	assert_int_equal(dl_iterate_phdr(thread_data_has, &number), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(system_numbers_do_not_repeat_across_refills),
		cmocka_unit_test(a_forked_child_gets_other_numbers),
		cmocka_unit_test(a_returned_number_does_not_stay_in_memory),
	};

	return cmocka_run_group_tests_name("base/rand", tests, NULL, NULL);
}
