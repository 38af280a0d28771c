/**
 * Defines the interface, events and services that all kinds of workloads share. Start at {@link
 * dev.mosey.node.host.workload.Workload}.
 */
package dev.mosey.node.host.workload;
