/**
 * Receives the output and result files of tasks from their hosts, and delivers them to the
 * submitter's directory. Start at {@link dev.mosey.node.home.output.OutputReceiver}.
 */
package dev.mosey.node.home.output;
