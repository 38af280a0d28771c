package dev.mosey.node.gateway.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.ShareView;
import java.util.List;
import org.junit.jupiter.api.Test;

class SharesApiTest {
  @Test
  void mergesUserSharesAcrossHomes() {
    List<ShareView> perHomeShares =
        List.of(
            new ShareView("ann", 20, 0, 1, 3, null),
            new ShareView("bob", 50, 0, 0, 1, null),
            new ShareView("ann", 30, 0, 2, 4, null),
            new ShareView("eve", 0, 0, 0, 2, null));
    assertThat(SharesApi.mergeByUser(perHomeShares))
        .containsExactly(
            new ShareView("ann", 50, 0.5, 3, 7, null),
            new ShareView("bob", 50, 0.5, 0, 1, null),
            new ShareView("eve", 0, 0, 0, 2, null));
    ShareView.Limits limits = new ShareView.Limits(null, 500, 64.0, null);
    ShareView limitedShare = new ShareView("ann", 20, 0, 1, 3, limits);
    assertThat(SharesApi.mergeByUser(List.of(perHomeShares.getFirst(), limitedShare)))
        .as("limits are reported even if one node has outdated settings")
        .containsExactly(new ShareView("ann", 40, 1, 2, 6, limits));
    assertThat(SharesApi.mergeByUser(List.of(new ShareView("eve", 0, 0, 0, 2, null))))
        .containsExactly(new ShareView("eve", 0, 0, 0, 2, null));
  }
}
