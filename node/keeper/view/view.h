/* Shared declarations of mosd-view. mosd-view.c describes the program. */
#ifndef MOSEY_VIEW_H
#define MOSEY_VIEW_H

#include "command.h"

#include <stdbool.h>
#include <sys/types.h>

/* How to allow user namespaces permanently. */
#define NAMESPACE_FIX                                                                                                  \
  "allow user namespaces. With AppArmor (Ubuntu), run 'sudo libexec/system-settings install' in Mosey's directory. "   \
  "Otherwise, put user.max_user_namespaces=15000 and kernel.unprivileged_userns_clone=1 in /etc/sysctl.d/mosey.conf, " \
  "and run 'sudo sysctl --system'"

/* Prints "CONTEXT: the error's text", a tab and the fix if one is known, and exits with status 1. */
_Noreturn void fail(const char *context, const char *fix);
/* Makes fail write to another descriptor than stdout, after a prefix. */
void redirect_failures(int descriptor, const char *prefix);

/* create.c */

_Noreturn void create(char **arguments);
_Noreturn void try_mounting(void);

/* enter.c */

_Noreturn void enter(char **options, int option_count, char **arguments);

/* gpus.c: without a namespace, the task gets the names that are valid on the whole machine */

void hide_other_gpus(bool has_namespace);

/* names.c */

bool can_unshare(void);
/* The caller has a mount namespace of its own. */
bool set_names(const char *option, bool covers_ssh_config);

/* namespace.c */

void unshare_as(uid_t user, gid_t group);

/* refresh.c */

/* Forks the process that serves the mount's requests on the channel until the mount exits. */
void start_refresher(int channel, const char *export);

/* snapshot.c */

_Noreturn void try_snapshots(const char *store);
/* The caller has a mount namespace of its own. */
void enter_snapshot(char **options, int count);

/* mount_points.c: all run inside the new namespace */

void make_mount_point(const char *path);
/* The two halves of a recursive bind mount. */
int clone_tree(int directory, const char *path);
int attach_tree(int tree, const char *path);
/* Covers a directory with a tmpfs that has the same entries, so that more can be added without write permission. */
void cover_with_copy(const char *directory);
/* Covers /etc/passwd or /etc/group with a copy that begins with the line. */
void prepend_line(const char *file, const char *copy, const char *line);

/* temporary.c */

bool make_temporary_directory(const char *path);
/* Returns this user's directory /tmp/mosey-PURPOSE-UID, or NULL if it cannot be used. */
const char *user_directory(const char *purpose);
/* Creates a missing $TMPDIR, or else warns and replaces it. NULL selects a directory of the user. */
void provide_temporary_directory(const char *replacement);

/* ssh_config.c: the directory for the copies is private to the mount namespace */
void cover_ssh_config(const char *copies);

#endif
