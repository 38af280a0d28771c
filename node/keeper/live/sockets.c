/* Finds the job's sockets that are connected to something outside it. Such a peer cannot follow a migration. */
#define _GNU_SOURCE
#include "live.h"
#include "snapshot.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* One end of a TCP connection, with the addresses as /proc/net/tcp prints them. */
struct endpoint {
  char local[40], remote[40];
};

static LIST(struct endpoint) endpoints;

static bool is_open_in_job(unsigned long inode, const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    if (S_ISSOCK(descriptor->file.st_mode) && descriptor->file.st_ino == inode) return true;
  }
  return false;
}

static void strip_ipv4_mapping(char *address) {
  static const char prefix[] = "0000000000000000FFFF0000";
  if (starts_with(address, prefix)) memmove(address, address + strlen(prefix), strlen(address) - strlen(prefix) + 1);
}

static void read_endpoints(const char *table, const struct snapshot *snapshot) {
  char *line = NULL;
  size_t capacity = 0;
  FILE *file = fopen(table, "re");
  while (file && getline(&line, &capacity, file) > 0) {
    struct endpoint endpoint;
    unsigned state;
    unsigned long inode;
    if (sscanf(line, " %*[^:]: %39s %39s %x %*s %*s %*s %*s %*s %lu", endpoint.local, endpoint.remote, &state, &inode) != 4) continue;
    if (state == TCP_LISTEN || state == TCP_CLOSE || state == TCP_TIME_WAIT || !is_open_in_job(inode, snapshot)) continue;
    strip_ipv4_mapping(endpoint.local);
    strip_ipv4_mapping(endpoint.remote);
    *APPEND(endpoints) = endpoint;
  }
  if (file) fclose(file);
  free(line);
}

static bool has_peer_in_job(const struct endpoint *endpoint) {
  EACH(other, endpoints) {
    if (strcmp(endpoint->local, other->remote) == 0 && strcmp(endpoint->remote, other->local) == 0) return true;
  }
  return false;
}

bool has_unmovable_connection(const struct snapshot *snapshot) {
  bool has_socket = false, is_found = false;
  EACH(descriptor, snapshot->descriptors) has_socket |= S_ISSOCK(descriptor->file.st_mode);
  if (!has_socket) return false;
  read_endpoints("/proc/net/tcp", snapshot);
  read_endpoints("/proc/net/tcp6", snapshot);
  /* Only root can checkpoint a connection, even one within the job. */
  EACH(endpoint, endpoints) is_found |= getuid() != 0 || !has_peer_in_job(endpoint);
  CLEAR(endpoints);
  return is_found;
}

const char *external_socket_obstacle(const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    int socket = S_ISSOCK(descriptor->file.st_mode) ? borrow_descriptor(descriptor->pid, descriptor->fd) : -1;
    if (socket < 0) continue;
    struct sockaddr_un peer = {0};
    struct ucred owner = {0};
    socklen_t peer_size = sizeof peer - 1, owner_size = sizeof owner;
    bool is_external = getpeername(socket, (struct sockaddr *)&peer, &peer_size) == 0 && peer.sun_family == AF_UNIX && *peer.sun_path &&
                       getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &owner, &owner_size) == 0 && !is_in_job(owner.pid);
    close(socket);
    if (!is_external) continue;
    return format("the job is connected to a service on this node through %s%s", peer.sun_path,
                  strstr(peer.sun_path, "/sss/") ? "; SSSD's client keeps this socket after a lookup that misses its cache, so fill the cache first by running 'id'"
                                                 : "");
  }
  return "the job is connected to a service on this node through a Unix socket";
}

static bool has_public_name(const struct descriptor *descriptor) {
  union {
    struct sockaddr any;
    struct sockaddr_in internet;
    struct sockaddr_un local;
    struct sockaddr_storage storage;
  } address;
  memset(&address, 0, sizeof address);
  socklen_t size = sizeof address;
  int borrowed = borrow_descriptor(descriptor->pid, descriptor->fd);
  if (borrowed < 0) return true;
  getsockname(borrowed, &address.any, &size);
  close(borrowed);
  if (address.any.sa_family == AF_UNIX) return size > sizeof(sa_family_t) && !is_private_path(address.local.sun_path);
  return (address.any.sa_family != AF_INET && address.any.sa_family != AF_INET6) || address.internet.sin_port != 0;
}

bool has_exclusive_endpoint(const struct snapshot *snapshot) {
  EACH(descriptor, snapshot->descriptors) {
    if (S_ISSOCK(descriptor->file.st_mode) && has_public_name(descriptor)) return true;
    if (S_ISFIFO(descriptor->file.st_mode) && *descriptor->path == '/' && !descriptor->is_deleted && !is_private_path(descriptor->path)) return true;
  }
  return false;
}
