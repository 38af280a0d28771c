package dev.mosey.policy.doctor;

import dev.mosey.protocol.api.FeaturesView;

/**
 * Everything that is known about one node.
 *
 * @param features null if the node did not report them
 * @param clock null unless the contact is {@code ANSWERED}
 * @param facts null unless the contact is {@code ANSWERED}
 */
public record NodeSurvey(
    String name,
    Contact contact,
    FeaturesView.OfNode features,
    ClockOffset clock,
    NodeFacts facts) {
  /** The outcome of asking the node. */
  public enum Contact {
    ANSWERED,
    TOO_OLD,
    NO_ANSWER,
    OTHER_KEY,
    UNREACHABLE
  }

  /** How far a node's clock is ahead of the asking node's, give or take half a round trip. */
  public record ClockOffset(long millis, long uncertaintyMillis) {}

  /** Returns the survey of a node that reported no facts. */
  public static NodeSurvey unchecked(String name, Contact contact, FeaturesView.OfNode features) {
    return new NodeSurvey(name, contact, features, /* clock= */ null, /* facts= */ null);
  }

  boolean isHost() {
    return features.roles().contains("host");
  }
}
