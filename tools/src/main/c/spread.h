#ifndef MOSEY_FRONT_SPREAD_H
#define MOSEY_FRONT_SPREAD_H

/* Replaces this process if the arguments are a valid use of mosrun --spread. Otherwise the Java tool explains the mistake. */
void run_if_spread(const char *install_dir, int argc, char **argv);

#endif
