package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;

/**
 * Step 2 of a migration: the source has paused and checkpointed the task, and asks the target to
 * fetch and verify the image. A small image is inlined; a large one is fetched over a separate
 * stream connection. May first be sent while the source is still syncing the image, and is then
 * repeated.
 *
 * @param id the task
 * @param incarnation the attempt number at the source
 * @param move the migration number
 * @param image the image to fetch, or null if the task restarts
 * @param inline the image's content if it is at most 32 KiB, otherwise null
 */
public record TakeImage(ProcessId id, int incarnation, int move, Image image, byte[] inline)
    implements WireMessage {}
