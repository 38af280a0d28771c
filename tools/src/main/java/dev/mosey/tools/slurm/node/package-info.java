/** Presents nodes in Slurm's terms. */
package dev.mosey.tools.slurm.node;
