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
 * @param moveNumber the migration number
 * @param source the source node
 * @param spec the job spec
 * @param sourceImage the image being fetched from the source, or null
 * @param image the verified local copy, or null
 * @param isAcknowledged true once the transfer has been acknowledged to the source
 * @param expiresAtMillis when the reservation expires, in boot-time milliseconds
 */
public record IncomingMigration(
    ProcessId id,
    int incarnation,
    int moveNumber,
    NodeName source,
    JobSpec spec,
    Image sourceImage,
    Image image,
    boolean isAcknowledged,
    long expiresAtMillis) {}
