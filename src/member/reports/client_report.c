/*-------------------------------------------------------------------------
 *
 * client_report.c
 *	  What a member tells the others of its clients.
 *
 * Only what the findings need is sent.  So while the clients are well and stay
 * the same, the reports are no larger for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/client_report.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/reports/client_report.h"

static Quorum__ClientTrouble *
encode_trouble(KnownClient *client)
{
	Quorum__ClientTrouble *message = palloc(sizeof(*message));

	quorum__client_trouble__init(message);
	message->name = client->name;
	message->address = client->address;
	message->expires = client->expires;
	message->is_proven = client->is_proven;
	message->refusal = client->refusal;
	return message;
}

static Quorum__ClientArrival *
encode_arrival(const ClientArrival *arrival)
{
	Quorum__ClientArrival *message = palloc(sizeof(*message));

	quorum__client_arrival__init(message);
	message->fingerprint = arrival->fingerprint;
	message->name = arrival->name;
	message->place = arrival->place;
	return message;
}

Quorum__ClientReport *
client_report_encode(ClientReport *report)
{
	Quorum__ClientReport *message;

	if (report->ntroubles == 0 && report->narrivals == 0)
		return NULL;
	message = palloc(sizeof(*message));
	quorum__client_report__init(message);
	message->left_off = report->left_off;
	message->n_troubles = report->ntroubles;
	message->troubles = palloc(CLIENT_TROUBLES * sizeof(void *));
	for (int i = 0; i < report->ntroubles; i++)
		message->troubles[i] = encode_trouble(&report->troubles[i]);
	message->n_arrivals = report->narrivals;
	message->arrivals = palloc(CLIENT_ARRIVALS * sizeof(void *));
	for (int i = 0; i < report->narrivals; i++)
		message->arrivals[i] = encode_arrival(&report->arrivals[i]);
	return message;
}

/* The texts of a KnownClient are printable, whoever has sent them */
static void
copy_text(char *to, const char *from, size_t size)
{
	strlcpy(to, from, size);
	for (; *to != '\0'; to++)
		if (*to < ' ' || *to > '~' || *to == '"')
			*to = '?';
}

static KnownClient
decode_trouble(const Quorum__ClientTrouble *message)
{
	KnownClient client = {0};

	copy_text(client.name, message->name, CLIENT_NAME_LEN);
	copy_text(client.address, message->address, CLIENT_ADDRESS_LEN);
	client.expires = message->expires;
	client.is_proven = message->is_proven;
	client.refusal = message->refusal < REFUSAL_KINDS ? message->refusal :
		REFUSAL_OTHER;
	return client;
}

static ClientArrival
decode_arrival(const Quorum__ClientArrival *message)
{
	return (ClientArrival) {message->fingerprint, message->name,
	message->place};
}

static bool
has_arrival(const ClientReport *report, const ClientArrival *arrival)
{
	for (int i = 0; i < report->narrivals; i++)
		if (report->arrivals[i].fingerprint == arrival->fingerprint)
			return true;
	return false;
}

void
client_report_take(const Quorum__ClientReport *message, ClientReport *report)
{
	ClientReport fresh = {0};

	if (message != NULL)
	{
		fresh.ntroubles = (int) Min(message->n_troubles, CLIENT_TROUBLES);
		fresh.narrivals = (int) Min(message->n_arrivals, CLIENT_ARRIVALS);
		fresh.left_off = message->left_off;
	}
	for (int i = 0; i < fresh.ntroubles; i++)
		fresh.troubles[i] = decode_trouble(message->troubles[i]);

	/* each counts once: a leader repeats the last report of a silent member */
	for (int i = 0; i < fresh.narrivals; i++)
	{
		fresh.arrivals[i] = decode_arrival(message->arrivals[i]);
		if (!has_arrival(report, &fresh.arrivals[i]))
			clients_hear_of(&fresh.arrivals[i]);
	}
	*report = fresh;
}
