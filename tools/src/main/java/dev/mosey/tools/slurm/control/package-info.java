/** The subcommands of scontrol. */
package dev.mosey.tools.slurm.control;
