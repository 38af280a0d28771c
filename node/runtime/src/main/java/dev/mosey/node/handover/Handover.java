package dev.mosey.node.handover;

import dev.mosey.node.files.copy.Selection;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.id.NodeName;
import java.util.List;

/**
 * What a job takes along to another home.
 *
 * @param needs the paths that the job will probably ask for
 * @param canFetch false if the home has version 0.4.0
 */
public record Handover(NodeName home, Selection selection, List<Need> needs, boolean canFetch) {}
