namespace Wiber.Client.Api;

/// <summary>The values of <see cref="TopicSettings.CleanupPolicy"/>. They are those of Kafka's <c>cleanup.policy</c>.</summary>
public static class CleanupPolicies
{
    /// <summary>Messages are removed only by retention. This is the default.</summary>
    public const string Delete = "delete";

    /// <summary>The latest message of each key is kept, and retention does not apply.</summary>
    public const string Compact = "compact";

    /// <summary>The latest message of each key is kept until the topic's retention removes it.</summary>
    public const string CompactAndDelete = "compact,delete";

    /// <summary>Returns the policy that compacts a topic and also applies the retention limits of the settings, if any.</summary>
    /// <param name="settings">The other settings of the topic.</param>
    /// <returns><see cref="Compact"/> or <see cref="CompactAndDelete"/>.</returns>
    public static string CompactWith(TopicSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        return settings.RetentionMs > 0 || settings.RetentionBytes > 0 || settings.RetentionMessages > 0
            ? CompactAndDelete
            : Compact;
    }
}
