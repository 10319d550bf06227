/*-------------------------------------------------------------------------
 *
 * fetch.c
 *	  The statements with which a proxy reads quorum.keys.
 *
 * They have a few forms.  The member takes longer to plan one than to execute
 * it, so each form is prepared.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/fetch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "proxy/internal.h"

typedef struct FetchForm
{
	struct FetchForm *next;
	ProxyPrepared prepared;
	char		sql[FLEXIBLE_ARRAY_MEMBER];
} FetchForm;

static ProxyPrepared *
prepared_for(const char *sql)
{
	static FetchForm *forms = NULL;
	FetchForm  *form;

	for (form = forms; form != NULL; form = form->next)
	{
		if (strcmp(form->sql, sql) == 0)
			return &form->prepared;
	}
	form = MemoryContextAllocZero(TopMemoryContext,
								  sizeof(FetchForm) + strlen(sql) + 1);
	memcpy(form->sql, sql, strlen(sql) + 1);
	form->next = forms;
	forms = form;
	return &form->prepared;
}

void
proxy_fetch(const char *sql, int nparams, const char *const *values,
			ProxyResultVisit visit, void *arg)
{
	ProxyRequest request = {
		.sql = sql,
		.prepared = prepared_for(sql),
		.nparams = nparams,
		.values = values,
		.kind = PROXY_READ,
		.visit = visit,
		.arg = arg,
		.binary = true
	};

	proxy_run(&request);
}
