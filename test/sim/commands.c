/*-------------------------------------------------------------------------
 *
 * commands.c
 *	  Clients that send commands of every kind.
 *
 * The commands are drawn from the description of the message Command, so a new
 * kind is sent as soon as it is in command.proto.  Names, keys and numbers come
 * from small sets, so that they meet.  The oracle is ledger.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/commands.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "disk.h"
#include "faults.h"
#include "ledger.h"
#include "store/command.h"
#include "store/read/meta.h"
#include "util/bytes.h"
#include "workload.h"

#define MAX_DEPTH		4

static ClockTime think_time;
static uint64 left_out;			/* a bit for each kind that the run lacks */
static int	last_value;

/* A kind that is sent so often that its commands meet in batches, or NULL */
static const ProtobufCFieldDescriptor *favorite;

/* By server: has it served a write since the faults ended? */
static bool served[SIM_MAX_SERVERS];

static const ProtobufCFieldDescriptor *draw_kind(void);

static bool
commands_begin(void)
{
	think_time = sim_between(SECOND, 4 * SECOND);
	left_out = sim_random();
	left_out &= sim_random();
	favorite = sim_one_in(2) ? draw_kind() : NULL;
	sim_trait("many_logins",
			  favorite != NULL && favorite->id == QUORUM__COMMAND__OP_LOGIN);
	sim_trait("many_named_watches",
			  favorite != NULL &&
			  favorite->id == QUORUM__COMMAND__OP_WATCH_CHANGE);
	return true;
}

/* ---------- drawing ---------- */

static char *
draw_name(void)
{
	return sim_one_in(2) ? "root" : sim_one_in(2) ? "app" : "batch";
}

static char *
draw_text(const char *field)
{
	if (strcmp(field, "amount") == 0)
		return sim_one_in(2) ? "5s" : "20 revisions";
	if (strcmp(field, "prefix") == 0)
		return psprintf("%s/", draw_name());
	if (strstr(field, "assword") != NULL || strstr(field, "verifier") != NULL)
		return "";
	return draw_name();
}

/* Keys stay clear of those of the ledger's model */
static char *
draw_bytes(const char *field)
{
	if (strcmp(field, "value") == 0)
		return psprintf("%d", (int) sim_between(0, 9));
	if (strcmp(field, "range_end") == 0)
		return sim_one_in(3) ? "s" : "";
	if (strcmp(field, "digest") == 0)
		return sim_one_in(2) ? "" : psprintf("%032d", (int) sim_between(1, 3));
	return psprintf("r/%d", (int) sim_between(1, 3));
}

static int64
draw_number(const char *field)
{
	if (strstr(field, "revision") != NULL && sim_one_in(2))
		return member_published_revision() - sim_between(0, 3);
	return sim_one_in(3) ? 0 : sim_between(-2, 3);
}

static void *draw_message(const ProtobufCMessageDescriptor *type, int depth);

static void
draw_value(const ProtobufCFieldDescriptor *field, void *value, int depth)
{
	const ProtobufCEnumDescriptor *choices = field->descriptor;

	switch (field->type)
	{
		case PROTOBUF_C_TYPE_MESSAGE:
			*(void **) value = draw_message(field->descriptor, depth + 1);
			break;
		case PROTOBUF_C_TYPE_STRING:
			*(char **) value = draw_text(field->name);
			break;
		case PROTOBUF_C_TYPE_BYTES:
			*(ProtobufCBinaryData *) value =
				bytes_of_string(draw_bytes(field->name));
			break;
		case PROTOBUF_C_TYPE_BOOL:
			*(protobuf_c_boolean *) value = sim_one_in(4);
			break;
		case PROTOBUF_C_TYPE_ENUM:
			*(int *) value =
				choices->values[sim_between(0, choices->n_values - 1)].value;
			break;
		case PROTOBUF_C_TYPE_INT64:
			*(int64 *) value = draw_number(field->name);
			break;
		case PROTOBUF_C_TYPE_UINT64:
		case PROTOBUF_C_TYPE_FIXED64:
			*(uint64 *) value = sim_between(0, 3);
			break;
		default:
			*(uint32 *) value = (uint32) sim_between(0, 3);
			break;
	}
}

static void
draw_field(const ProtobufCFieldDescriptor *field, char *message, int depth)
{
	void	   *value = message + field->offset;

	if (field->label == PROTOBUF_C_LABEL_REPEATED)
	{
		if (depth >= MAX_DEPTH || sim_one_in(2))
			return;
		*(size_t *) (message + field->quantifier_offset) = 1;
		value = *(void **) value = palloc0(sizeof(ProtobufCBinaryData));
	}
	else if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)
		*(uint32 *) (message + field->quantifier_offset) = field->id;
	draw_value(field, value, depth);
}

static void *
draw_message(const ProtobufCMessageDescriptor *type, int depth)
{
	void	   *message = palloc(type->sizeof_message);
	int			alternatives = 0;

	protobuf_c_message_init(type, message);
	for (unsigned i = 0; i < type->n_fields; i++)
		if (!(type->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) ||
			sim_one_in(++alternatives))
			draw_field(&type->fields[i], message, depth);
	return message;
}

/* Only members propose three kinds, and imports have clients of their own */
static const ProtobufCFieldDescriptor *
draw_kind(void)
{
	const ProtobufCMessageDescriptor *type = &quorum__command__descriptor;
	const ProtobufCFieldDescriptor *kind;

	do
		kind = &type->fields[sim_between(0, type->n_fields - 1)];
	while (!(kind->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) ||
		   (left_out >> kind->id % 64 & 1) != 0 ||
		   kind->id == QUORUM__COMMAND__OP_CLUSTER_VERSION ||
		   kind->id == QUORUM__COMMAND__OP_MEMBER_CHANGE ||
		   kind->id == QUORUM__COMMAND__OP_REVISION_JUMP ||
		   kind->id == QUORUM__COMMAND__OP_IMPORT);
	return kind;
}

/* ---------- sending ---------- */

static void
send_one(const ProtobufCFieldDescriptor *kind)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__Result *result;
	int			tries = 0;

	do
	{
		sim_check(++tries < 10000, "no valid \"%s\" is drawn", kind->name);
		draw_field(kind, (char *) &command, 0);
	} while (store_validate(&command, 1024 * 1024, 128) != STORE_OK);
	*(sim_one_in(2) ? &command.user : &command.role) =
		sim_one_in(4) ? draw_name() : "root";
	if (client_execute(&command, &result) == OUTCOME_DONE &&
		result->error == STORE_OK)
		sim_count(kind->name);
}

static bool
put_modelled(void)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	int			value = ++last_value;
	Quorum__Result *result;
	Outcome		outcome;

	put.key = bytes_of_string(psprintf("m%d", value % LEDGER_KEYS));
	put.value = bytes_of(&value, sizeof(value));
	command.user = draw_name();
	command.op_case = QUORUM__COMMAND__OP_PUT;
	command.put = &put;
	outcome = client_execute(&command, &result);
	if (outcome == OUTCOME_UNKNOWN)
		return false;
	if (outcome == OUTCOME_REFUSED || result->error != STORE_OK)
	{
		ledger_refuse_put(value);
		return false;
	}
	sim_check(ledger_has_put(value), "an acknowledged write is not done");
	faults_after_promise();
	return true;
}

static bool
put_and_end(void *arg)
{
	(void) put_modelled();
	return false;
}

void
commands_put_once(SimServer *server)
{
	client_spawn(server, "commands", put_and_end, NULL);
}

/* An alarm that lasted would leave the other commands little to do */
static void
disarm(void)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;
	const Quorum__StoreMeta *meta;
	Quorum__Result *result;

	if (worker == NULL || worker->store == NULL ||
		(meta = store_meta(worker->store))->n_alarms == 0)
		return;
	request.action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE;
	request.memberid = meta->alarms[0]->memberid;
	request.alarm = meta->alarms[0]->alarm;
	command.user = "root";
	command.op_case = QUORUM__COMMAND__OP_ALARM;
	command.alarm = &request;
	(void) client_execute(&command, &result);
}

static bool
commands_step(void *arg)
{
	client_think(think_time);
	if (sim_one_in(5))
		disarm();
	else if (sim.healed)
		served[sim.server->number] = put_modelled();
	else if (sim_one_in(4))
		(void) put_modelled();
	else
	{
		send_one(draw_kind());
		if (favorite != NULL)
			send_one(favorite);
	}
	return !served[sim.server->number];
}

static void
commands_start(SimServer *server)
{
	served[server->number] = false;
	client_spawn(server, "commands", commands_step, NULL);
}

static const char *
commands_missing(void)
{
	for (int i = 0; i < sim.nservers; i++)
		if (sim.servers[i].in_service && !served[i])
			return psprintf("%s serves no write", sim.servers[i].name);
	return NULL;
}

const Workload command_workload = {
	.administers = true,
	.begin = commands_begin,
	.start = commands_start,
	.missing = commands_missing
};
