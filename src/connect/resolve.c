/*-------------------------------------------------------------------------
 *
 * resolve.c
 *	  Looking up host names without waiting for the name server.
 *
 * getaddrinfo() can take many seconds if the name server does not answer, and
 * cannot be interrupted.  So threads call it.
 *
 * Threads, because consensus must not depend on anything that others can use
 * up.  A background worker needs a free slot, and parallel queries can take
 * all of them.  A thread ends with its process, and calls getaddrinfo() as
 * libpq does.  PostgreSQL's functions are not made for threads, so a thread
 * uses none: it allocates no memory in a memory context, logs nothing, and
 * takes no signals.
 *
 * The last addresses of a name are used as long as there are no newer ones.
 * They are kept in shared memory, for new sessions of a proxy and for workers
 * that restart.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/connect/resolve.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <semaphore.h>
#include <sys/socket.h>

#include "storage/shmem.h"
#include "storage/spin.h"

#include "connect/resolve.h"
#include "util/thread.h"

/* A name is looked up again when the last answer is older than this, in ms */
#define RESOLVE_FRESH_MS		1000

/*
 * If a lookup takes longer than this, in ms, the addresses that were known
 * before are used.
 */
#define RESOLVE_PATIENCE_MS		1000

#define MAX_NAMES				32
#define HOST_SIZE				256

typedef struct KnownName
{
	char		host[HOST_SIZE];
	HostAddresses addresses;
	char		preferred[RESOLVE_ADDRESS_SIZE];
	ClockTime	wanted_at;
	ClockTime	answered_at;
} KnownName;

typedef struct KnownNames
{
	slock_t		mutex;
	KnownName	names[MAX_NAMES];
} KnownNames;

/* A lookup of this process */
typedef struct Lookup
{
	bool		in_use;
	sem_t		done;			/* until then, the thread owns the result */
	char		host[HOST_SIZE];
	ClockTime	started_at;

	/* the result */
	HostAddresses addresses;
	ClockTime	answered_at;
} Lookup;

static KnownNames *known;
static Lookup lookups[MAX_NAMES];

Size
resolve_shmem_size(void)
{
	return sizeof(KnownNames);
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
resolve_shmem_init(void)
{
	bool		found;

	known = ShmemInitStruct("pg_quorum host names", resolve_shmem_size(),
							&found);
	if (found)
		return;
	memset(known, 0, resolve_shmem_size());
	SpinLockInit(&known->mutex);
}

bool
resolve_is_address(const char *host)
{
	struct in6_addr address;

	return host[0] == '\0' || host[0] == '/' || host[0] == '@' ||
		inet_pton(AF_INET, host, &address) == 1 ||
		inet_pton(AF_INET6, host, &address) == 1;
}

/* ---------- the thread ---------- */

static void
finish_lookup(Lookup *lookup, int error)
{
	lookup->addresses.error = error;
	lookup->answered_at = clock_now();
	sem_post(&lookup->done);
}

static void *
lookup_main(void *arg)
{
	Lookup	   *lookup = arg;
	HostAddresses *found = &lookup->addresses;
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *list = NULL;
	struct addrinfo *each;
	int			error = getaddrinfo(lookup->host, NULL, &hints, &list);

	if (error == 0)
	{
		for (each = list; each != NULL && found->n < RESOLVE_MAX_ADDRESSES;
			 each = each->ai_next)
			if (getnameinfo(each->ai_addr, each->ai_addrlen,
							found->text[found->n], RESOLVE_ADDRESS_SIZE,
							NULL, 0, NI_NUMERICHOST) == 0)
				found->n++;
		freeaddrinfo(list);
	}
	finish_lookup(lookup, error == 0 && found->n == 0 ? EAI_NONAME : error);
	return NULL;
}

/* ---------- the process ---------- */

/*
 * Find a name, or add it in place of the one that was not wanted for the
 * longest time.  The caller holds the mutex.
 */
static KnownName *
find_name(const char *host, ClockTime now)
{
	KnownName  *name = &known->names[0];
	int			i;

	for (i = 1; i < MAX_NAMES && strcmp(name->host, host) != 0; i++)
		if (strcmp(known->names[i].host, host) == 0 ||
			known->names[i].wanted_at < name->wanted_at)
			name = &known->names[i];
	if (strcmp(name->host, host) != 0)
	{
		memset(name, 0, sizeof(KnownName));
		strlcpy(name->host, host, sizeof(name->host));
	}
	name->wanted_at = now;
	return name;
}

/*
 * Take over the result of a lookup.  If it failed, the addresses that were
 * known before stay.
 */
static void
take_result(Lookup *lookup, ClockTime now)
{
	KnownName  *name;
	bool		began_to_fail = false;

	SpinLockAcquire(&known->mutex);
	name = find_name(lookup->host, now);
	if (lookup->answered_at > name->answered_at)
	{
		began_to_fail = lookup->addresses.n == 0 && name->addresses.n > 0 &&
			name->addresses.error == 0;
		if (lookup->addresses.n > 0)
			name->addresses = lookup->addresses;
		name->addresses.error = lookup->addresses.error;
		name->answered_at = lookup->answered_at;
	}
	SpinLockRelease(&known->mutex);
	sem_destroy(&lookup->done);
	lookup->in_use = false;
	if (began_to_fail)
		ereport(LOG_SERVER_ONLY,
				(errmsg("could not look up host name \"%s\": %s", lookup->host,
						gai_strerror(lookup->addresses.error)),
				 errdetail("Its last addresses stay in use.")));
}

/*
 * The lookup of this name, which is started if none is in progress.  NULL if
 * too many are.
 */
static Lookup *
lookup_of(const char *host, ClockTime now)
{
	Lookup	   *unused = NULL;
	int			i;

	for (i = 0; i < MAX_NAMES; i++)
	{
		if (!lookups[i].in_use)
			unused = &lookups[i];
		else if (strcmp(lookups[i].host, host) == 0)
			return &lookups[i];
	}
	if (unused == NULL)
		return NULL;
	strlcpy(unused->host, host, sizeof(unused->host));
	unused->addresses.n = 0;
	unused->started_at = now;
	unused->in_use = true;
	sem_init(&unused->done, 0, 0);
	if (!thread_start(lookup_main, unused))
		finish_lookup(unused, EAI_MEMORY);
	return unused;
}

static void
put_first(HostAddresses *addresses, const char *preferred)
{
	int			i;

	for (i = 1; i < addresses->n; i++)
	{
		if (strcmp(addresses->text[i], preferred) != 0)
			continue;
		memmove(addresses->text + 1, addresses->text,
				i * sizeof(addresses->text[0]));
		strlcpy(addresses->text[0], preferred, RESOLVE_ADDRESS_SIZE);
	}
}

bool
resolve_lookup(const char *host, ClockTime asked_at, HostAddresses *addresses)
{
	ClockTime	now = clock_now();
	KnownName	name;
	Lookup	   *lookup;
	int			i;

	if (strlen(host) >= HOST_SIZE)
	{
		addresses->n = 0;
		addresses->error = EAI_NONAME;
		return true;
	}
	for (i = 0; i < MAX_NAMES; i++)
		if (lookups[i].in_use && sem_trywait(&lookups[i].done) == 0)
			take_result(&lookups[i], now);

	SpinLockAcquire(&known->mutex);
	name = *find_name(host, now);
	SpinLockRelease(&known->mutex);
	*addresses = name.addresses;
	put_first(addresses, name.preferred);
	if (!clock_exceeds(name.answered_at, asked_at, RESOLVE_FRESH_MS))
		return true;

	/* the name may lead to new addresses: wait a moment for the answer */
	lookup = lookup_of(host, now);
	return addresses->n > 0 &&
		(lookup == NULL ||
		 clock_exceeds(lookup->started_at, now, RESOLVE_PATIENCE_MS));
}

void
resolve_expire(void)
{
	SpinLockAcquire(&known->mutex);
	for (int i = 0; i < MAX_NAMES; i++)
		known->names[i].answered_at = 0;
	SpinLockRelease(&known->mutex);
}

static bool
has_address(const HostAddresses *addresses, const char *address)
{
	for (int i = 0; i < addresses->n; i++)
	{
		if (strcmp(addresses->text[i], address) == 0)
			return true;
	}
	return false;
}

List *
resolve_names_of(const char *address)
{
	List	   *hosts = NIL;

	for (int i = 0; i < MAX_NAMES; i++)
	{
		KnownName	name;

		SpinLockAcquire(&known->mutex);
		name = known->names[i];
		SpinLockRelease(&known->mutex);
		if (has_address(&name.addresses, address))
			hosts = lappend(hosts, pstrdup(name.host));
	}
	return hosts;
}

void
resolve_prefer(const char *host, const char *address)
{
	ClockTime	now = clock_now();

	SpinLockAcquire(&known->mutex);
	strlcpy(find_name(host, now)->preferred, address, RESOLVE_ADDRESS_SIZE);
	SpinLockRelease(&known->mutex);
}
