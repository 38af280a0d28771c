package dev.mosey.policy.host;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;

/**
 * A capacity reservation for a task that is migrating to this host.
 *
 * @param id the task
 * @param incarnation the attempt number at the source
 * @param move the migration number
 * @param source the source node
 * @param spec the job spec
 * @param taking the image being fetched from the source, or null
 * @param image the verified local copy, or null
 * @param taken true once the transfer has been acknowledged to the source
 * @param until when the reservation expires, in boot-time milliseconds
 */
public record IncomingMigration(
    ProcessId id,
    int incarnation,
    int move,
    NodeName source,
    JobSpec spec,
    Image taking,
    Image image,
    boolean taken,
    long until) {}
