/*-------------------------------------------------------------------------
 *
 * recent.c
 *	  What was computed from the texts of recently accepted tokens.
 *
 * To check the spelling of a token and to compute its digest would take a
 * fifth of a get.  Nothing here says whether a token is still valid.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/token/recent.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/memutils.h"

#include "gateway/token/recent.h"

#define PLACES		1024

typedef struct Place
{
	char	   *text;			/* NULL: the place is free */
	size_t		len;
	RecentToken known;
} Place;

static Place places[PLACES];

static uint64
word_at(const char *text)
{
	uint64		word;

	memcpy(&word, text, sizeof(word));
	return word;
}

/* Each kind of token ends with its signature */
static Place *
place_of(const char *token, size_t len)
{
	uint64		last = word_at(token + len - sizeof(uint64));

	return &places[murmurhash32((uint32) (last ^ last >> 32)) % PLACES];
}

/* The time must not tell how much of a secret is right */
static bool
is_same(const char *a, const char *b, size_t len)
{
	size_t		last = len - sizeof(uint64);
	uint64		difference = word_at(a + last) ^ word_at(b + last);

	for (size_t i = 0; i < last; i += sizeof(uint64))
		difference |= word_at(a + i) ^ word_at(b + i);
	return difference == 0;
}

const RecentToken *
recent_token(const char *token, size_t len)
{
	const Place *place;

	if (len < sizeof(uint64))
		return NULL;
	place = place_of(token, len);
	return place->len == len && is_same(place->text, token, len) ?
		&place->known : NULL;
}

void
recent_token_add(const char *token, size_t len, const RecentToken *known)
{
	Place	   *place;
	char	   *copy;

	if (len < sizeof(uint64))
		return;
	copy = memcpy(MemoryContextAlloc(TopMemoryContext, len), token, len);
	place = place_of(token, len);
	if (place->text != NULL)
	{
		explicit_bzero(place->text, place->len);
		pfree(place->text);
	}
	*place = (Place) {copy, len, *known};
}
