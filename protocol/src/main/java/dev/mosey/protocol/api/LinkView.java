package dev.mosey.protocol.api;

import java.time.Instant;

/**
 * The cost of migrating from one node to another, as measured by a probe and as observed in real
 * migrations. Unknown values are absent.
 *
 * @param from the source node
 * @param to the target node
 * @param roundTripMs the round-trip time of a small message
 * @param startMs the time to start a workload on the target
 * @param writeBytesPerSecond the rate at which the source stores an image
 * @param carryBytesPerSecond the rate at which the target fetches, verifies and stores the image
 * @param readBytesPerSecond the rate at which the target reads the image
 * @param measuredAt when the probe ran
 * @param setupMs the overhead of real migrations, excluding the image transfer
 * @param moves the number of migrations observed
 * @param movedAt when the latest of them finished
 */
public record LinkView(
    String from,
    String to,
    Double roundTripMs,
    Double startMs,
    Double writeBytesPerSecond,
    Double carryBytesPerSecond,
    Double readBytesPerSecond,
    Instant measuredAt,
    Double setupMs,
    Long moves,
    Instant movedAt) {}
