/*
 * mailer.h -- sends the messages of the endpoint WEBHOOK_MAIL as e-mail.
 *
 * The recipient and the text are looked up at each attempt, so a corrected address applies to mail that
 * still waits.
 */
#pragma once

#include "role/webhooks/delivery.h"

/* Creates the endpoint if this process has a mail server. */
bool mailer_open(const struct courier *courier, struct err *err) MUST_CHECK;

/* One attempt. */
struct send_result mailer_send(const struct courier *courier, struct doc_name name,
			       const struct webhook_message *message,
			       const struct smtp_patience *patience);
