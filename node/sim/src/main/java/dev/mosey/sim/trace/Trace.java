package dev.mosey.sim.trace;

/** A recorded workload. */
public sealed interface Trace permits JobLog, TaskTrace {}
