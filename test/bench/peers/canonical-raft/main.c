/*
 * One node of the C library `raft` (Canonical), with its own disk and network code, and in-process clients.
 *
 *     program <id> <directory> <port,port,port> <command bytes>
 *
 * Each client has one command in flight. The leader signals readiness, and
 * then serves burst requests: see Bursts.ts.
 */
#include <raft.h>
#include <raft/uv.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MAX_CLIENTS 4096
/* The latency histogram has one bin per microsecond, up to one second. */
#define BINS 1000000

struct client
{
    struct raft_apply request;
    uint64_t sent;
};

static uv_loop_t loop;
static struct raft_uv_transport transport;
static struct raft_io io;
static struct raft_fsm fsm;
static struct raft node;
static uv_timer_t poll;
static uv_poll_t input;

static struct client clients[MAX_CLIENTS];
static uint32_t bins[BINS];
static size_t commandBytes;
static int asking;
static int busy;
static uint64_t applied;
static uint64_t operations;
static uint64_t all;
static uint64_t begin;
static uint64_t end;

static void check(int status, const char *what)
{
    if (status == 0) return;
    fprintf(stderr, "%s: %s (%s)\n", what, raft_strerror(status), raft_errmsg(&node));
    exit(1);
}

static int apply(struct raft_fsm *self, const struct raft_buffer *command, void **result)
{
    (void)self;
    (void)command;
    applied++;
    *result = NULL;
    return 0;
}

static int snapshot(struct raft_fsm *self, struct raft_buffer *buffers[], unsigned *count)
{
    (void)self;
    *count = 1;
    *buffers = raft_malloc(sizeof **buffers);
    (*buffers)[0].len = sizeof applied;
    (*buffers)[0].base = raft_malloc(sizeof applied);
    memcpy((*buffers)[0].base, &applied, sizeof applied);
    return 0;
}

static int restore(struct raft_fsm *self, struct raft_buffer *buffer)
{
    (void)self;
    memcpy(&applied, buffer->base, sizeof applied);
    raft_free(buffer->base);
    return 0;
}

static void report(void)
{
    uint64_t seen = 0, half = 0, most = 0;
    for (uint64_t bin = 0; bin < BINS; bin++) {
        seen += bins[bin];
        if (half == 0 && seen * 2 >= operations) half = bin;
        if (most == 0 && seen * 100 >= operations * 99) most = bin;
    }
    printf("{\"clients\":%d,\"operations\":%llu,\"all\":%llu,\"seconds\":%.3f,\"p50\":%llu,\"p99\":%llu}\n", asking,
           (unsigned long long)operations, (unsigned long long)all, (double)(end - begin) / 1e9,
           (unsigned long long)half, (unsigned long long)most);
    fflush(stdout);
}

static void submit(struct client *client);

/* Burst requests are never pipelined, so one read returns a whole request. */
static void onOrder(uv_poll_t *handle, int status, int events)
{
    char line[64] = {0};
    unsigned milliseconds;
    (void)handle;
    (void)events;
    if (status != 0 || read(STDIN_FILENO, line, sizeof line - 1) <= 0) exit(0);
    if (sscanf(line, "write %d %u", &asking, &milliseconds) != 2 || asking < 1 || asking > MAX_CLIENTS) exit(2);
    memset(bins, 0, sizeof bins);
    operations = all = 0;
    busy = asking;
    /* The first quarter is a warm-up. */
    begin = uv_hrtime() + milliseconds * 250000ull;
    end = begin + milliseconds * 1000000ull;
    for (int place = 0; place < asking; place++) submit(&clients[place]);
}

static void onApplied(struct raft_apply *request, int status, void *result)
{
    struct client *client = request->data;
    uint64_t now = uv_hrtime();
    (void)result;
    check(status, "apply");
    all++;
    if (now >= begin && now < end) {
        uint64_t micros = (now - client->sent) / 1000;
        bins[micros < BINS ? micros : BINS - 1]++;
        operations++;
    }
    if (now < end) submit(client);
    else if (--busy == 0) report();
}

static void submit(struct client *client)
{
    struct raft_buffer command = {.base = raft_malloc(commandBytes), .len = commandBytes};
    memset(command.base, 'x', commandBytes);
    client->sent = uv_hrtime();
    client->request.data = client;
    check(raft_apply(&node, &client->request, &command, 1, onApplied), "raft_apply");
}

static void onPoll(uv_timer_t *timer)
{
    if (raft_state(&node) != RAFT_LEADER) return;
    uv_timer_stop(timer);
    check(uv_poll_init(&loop, &input, STDIN_FILENO), "input");
    check(uv_poll_start(&input, UV_READABLE, onOrder), "input");
    puts("{\"isReady\":true}");
    fflush(stdout);
}

int main(int count, char **arguments)
{
    if (count != 5) return 2;
    int id = atoi(arguments[1]);
    char addresses[3][32];
    struct raft_configuration members;
    int place = 0;
    commandBytes = strtoul(arguments[4], NULL, 10);
    raft_configuration_init(&members);
    for (char *each = strtok(arguments[3], ","); each != NULL && place < 3; each = strtok(NULL, ","), place++) {
        snprintf(addresses[place], sizeof addresses[place], "127.0.0.1:%s", each);
        check(raft_configuration_add(&members, place + 1, addresses[place], RAFT_VOTER), "members");
    }
    check(uv_loop_init(&loop), "loop");
    transport.data = NULL;
    check(raft_uv_tcp_init(&transport, &loop), "tcp");
    check(raft_uv_init(&io, &loop, arguments[2], &transport), "uv");
    raft_uv_set_connect_retry_delay(&io, 100);
    fsm = (struct raft_fsm){.version = 1, .apply = apply, .snapshot = snapshot, .restore = restore};
    /* See Relay.ts. */
    if (getenv("BENCH_LISTEN")) check(raft_uv_tcp_set_bind_address(&transport, getenv("BENCH_LISTEN")), "bind");
    check(raft_init(&node, &io, &fsm, id, addresses[id - 1]), "raft");
    raft_set_pre_vote(&node, true);
    raft_set_snapshot_threshold(&node, 50000);
    raft_set_snapshot_trailing(&node, 10000);
    check(raft_bootstrap(&node, &members), "bootstrap");
    check(raft_start(&node), "start");
    check(uv_timer_init(&loop, &poll), "timer");
    check(uv_timer_start(&poll, onPoll, 100, 20), "timer");
    return uv_run(&loop, UV_RUN_DEFAULT);
}
