package dev.mosey.node.cluster;

import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.Base64;
import java.util.Optional;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * A time-limited token that identifies a user. It is signed with the cluster key, so any node can
 * verify it without storing it. The format is {@code mosey-user.CONTENT.SIGNATURE}, with both parts
 * in Base64.
 *
 * @param user the user name
 * @param administrator true if the user was an administrator when the token was issued
 * @param until the expiry time, in epoch seconds
 * @param certificate the SHA-256 digest of the cluster's certificate, with which tools authenticate
 *     nodes
 */
public record PersonalToken(String user, boolean administrator, long until, String certificate) {
  private static final String MARK = "mosey-user.";
  private static final String PURPOSE = "mosey personal token 1";
  private static final String METHOD = "HmacSHA256";
  private static final int LENGTH_MOST = 2_000;

  /** Returns the encoded token, signed with a key from {@link #signingKey}. */
  public String signed(byte[] signingKey) {
    String content = Base64.getUrlEncoder().withoutPadding().encodeToString(Json.bytes(this));
    return MARK + content + "." + signature(content, signingKey);
  }

  /**
   * Verifies and decodes a token. Returns empty if the signature is invalid or the token has
   * expired.
   *
   * @param now the current time, in epoch seconds
   */
  public static Optional<PersonalToken> read(String text, byte[] signingKey, long now) {
    int end = text.lastIndexOf('.');
    if (!text.startsWith(MARK) || end < MARK.length() || text.length() > LENGTH_MOST) {
      return Optional.empty();
    }
    String content = text.substring(MARK.length(), end);
    byte[] shown = text.substring(end + 1).getBytes(StandardCharsets.UTF_8);
    byte[] right = signature(content, signingKey).getBytes(StandardCharsets.UTF_8);
    if (!MessageDigest.isEqual(shown, right)) {
      return Optional.empty();
    }
    return Optional.of(Json.parse(Base64.getUrlDecoder().decode(content), PersonalToken.class))
        .filter(token -> now < token.until());
  }

  /** Derives the token signing key from a secret that also has other uses. */
  public static byte[] signingKey(byte[] secret) {
    return mac(secret, PURPOSE);
  }

  private static String signature(String content, byte[] signingKey) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(mac(signingKey, content));
  }

  private static byte[] mac(byte[] key, String text) {
    try {
      Mac mac = Mac.getInstance(METHOD);
      mac.init(new SecretKeySpec(key, METHOD));
      return mac.doFinal(text.getBytes(StandardCharsets.UTF_8));
    } catch (GeneralSecurityException missing) {
      throw new IllegalStateException("this JDK has no " + METHOD, missing);
    }
  }
}
