/* Linked in place of usage_writes(), so that bench/billing has a server without metering to compare. */
void skip_usage_writes(void) __asm__("__wrap_usage_writes");

void skip_usage_writes(void)
{
}
