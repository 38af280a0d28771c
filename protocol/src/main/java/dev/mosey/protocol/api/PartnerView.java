package dev.mosey.protocol.api;

/**
 * A partner cluster as seen from the local cluster, which is that of the responding node.
 *
 * @param name the partner's name
 * @param nodes its nodes, such as {@code bio1..bio38,gpu}; empty for {@code main}, which has all
 *     otherwise unassigned nodes
 * @param own true if this is the local cluster
 * @param priority the priority of the partner's jobs on local nodes, where lower is better; absent
 *     if unset, which means the same as local jobs
 * @param mayGo true if the local cluster allows its jobs to run on the partner
 * @param mayCome true if the local cluster accepts the partner's jobs
 * @param theirPriority the priority of local jobs on the partner's nodes; absent if unset
 * @param goes true if both sides allow local jobs to run on the partner
 * @param comes true if both sides allow the partner's jobs to run locally
 */
public record PartnerView(
    String name,
    String nodes,
    boolean own,
    Integer priority,
    boolean mayGo,
    boolean mayCome,
    Integer theirPriority,
    boolean goes,
    boolean comes) {}
