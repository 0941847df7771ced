/*
 * Delays loopback TCP in both directions. Node's timers are too coarse for that, and netem needs privileges.
 *
 *     relay <one-way delay in microseconds> <port>:<target port>...
 *
 * Sends block, so it suits only light traffic. It needs Linux.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define MAX_SOCKETS 1000
#define SECOND 1000000000L

/* Bytes on their way. An empty chunk ends its stream. The delay is constant, so the queue is ordered by `due`. */
static struct chunk {
    struct chunk *next;
    long due;
    int to, size;
    char bytes[];
} *head, *tail;

/* Indexed by descriptor. A listener has a `target`, and a connection has a `partner`. */
static struct { int target, partner, is_shut; } sockets[MAX_SOCKETS];
static struct pollfd polled[MAX_SOCKETS];
static int polled_count;
static const int on = 1;

static void require(int holds, const char *what) {
    if (holds) return;
    perror(what);
    exit(1);
}

static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * SECOND + time.tv_nsec;
}

static struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static void watch(int fd, int target, int partner) {
    require(fd >= 0 && fd < MAX_SOCKETS, "socket");
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    sockets[fd].target = target;
    sockets[fd].partner = partner;
    sockets[fd].is_shut = 0;
    polled[polled_count++] = (struct pollfd){.fd = fd, .events = POLLIN};
}

static void open_route(const char *route) {
    int port, target, fd = socket(AF_INET, SOCK_STREAM, 0);
    require(sscanf(route, "%d:%d", &port, &target) == 2, route);
    struct sockaddr_in address = loopback(port);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    require(bind(fd, (struct sockaddr *)&address, sizeof address) == 0 && listen(fd, 64) == 0, route);
    watch(fd, target, -1);
}

static void accept_on(int listener) {
    int from = accept(listener, NULL, NULL), to = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = loopback(sockets[listener].target);
    if (connect(to, (struct sockaddr *)&address, sizeof address) == 0) {
        watch(from, 0, to);
        watch(to, 0, from);
    } else {
        close(from);
        close(to);
    }
}

/* Queues the bytes that have arrived. Returns 0 at the end of the stream. */
static int receive(int fd, long delay) {
    static char bytes[1 << 16];
    int size = read(fd, bytes, sizeof bytes);
    if (size < 0) size = 0;
    struct chunk *chunk = malloc(sizeof *chunk + size);
    require(chunk != NULL, "malloc");
    *chunk = (struct chunk){.due = now() + delay, .to = sockets[fd].partner, .size = size};
    memcpy(chunk->bytes, bytes, size);
    if (head) tail->next = chunk;
    else head = chunk;
    tail = chunk;
    return size;
}

static void end_stream(int fd) {
    shutdown(fd, SHUT_WR);
    sockets[fd].is_shut = 1;
    if (!sockets[sockets[fd].partner].is_shut) return;
    close(fd);
    close(sockets[fd].partner);
}

/* Sends the chunks that are due. Returns the nanoseconds until the next one, or a second if there is none. */
static long deliver(void) {
    while (head) {
        struct chunk *chunk = head;
        long left = chunk->due - now();
        if (left > 0) return left;
        if (chunk->size > 0) send(chunk->to, chunk->bytes, chunk->size, MSG_NOSIGNAL);
        else end_stream(chunk->to);
        head = chunk->next;
        free(chunk);
    }
    return SECOND;
}

int main(int argc, char **argv) {
    require(argc > 2, "arguments");
    long delay = 1000 * atol(argv[1]);
    /* By default, Linux lets a timer fire 50 microseconds late. */
    prctl(PR_SET_TIMERSLACK, 1);
    for (int at = 2; at < argc; at++) open_route(argv[at]);
    puts("{\"isReady\":true}");
    fflush(stdout);
    for (;;) {
        long left = deliver();
        if (ppoll(polled, polled_count, &(struct timespec){left / SECOND, left % SECOND}, NULL) <= 0) continue;
        for (int at = polled_count - 1; at >= 0; at--) {
            int fd = polled[at].fd;
            if (!polled[at].revents) continue;
            if (sockets[fd].target) accept_on(fd);
            else if (receive(fd, delay) == 0) polled[at] = polled[--polled_count];
        }
    }
}
