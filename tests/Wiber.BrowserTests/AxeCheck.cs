using System.Text.Json;
using Deque.AxeCore.Commons;
using Microsoft.Playwright;

namespace Wiber.BrowserTests;

/// <summary>Whether everyone can use what a page shows: by axe-core, light and dark, and without scrolling sideways.</summary>
internal static class AxeCheck
{
    private static readonly string Script = new BundledAxeScriptProvider().GetScript();

    /// <summary>Fails if there is a serious fault, or if the page is wider than its window.</summary>
    /// <param name="page">The page.</param>
    /// <param name="shown">What it shows, for the message.</param>
    /// <param name="checksContrast">
    /// False if the same colours are checked at another width. Contrast takes most of a scan's time, and runs in both themes.
    /// </param>
    public static async Task PassAsync(IPage page, string shown, bool checksContrast = true)
    {
        if (!await page.EvaluateAsync<bool>("() => 'axe' in window"))
        {
            await page.EvaluateAsync(Script);
        }

        if (checksContrast)
        {
            await CheckAsync(page, shown, ColorScheme.Dark, "{ runOnly: ['color-contrast'] }");
        }

        await CheckAsync(
            page, shown, ColorScheme.Light, checksContrast ? "{}" : "{ rules: { 'color-contrast': { enabled: false } } }");
        int overflow = await page.EvaluateAsync<int>("() => document.documentElement.scrollWidth - innerWidth");
        Assert.True(overflow <= 0, $"{shown} is {overflow} pixels wider than the window");
    }

    /// <summary>Checks a page at the width of a phone, and then at its own.</summary>
    public static async Task PassOnDeskAndPhoneAsync(IPage page, string shown)
    {
        (int width, int height) = (page.ViewportSize!.Width, page.ViewportSize.Height);
        await page.SetViewportSizeAsync(390, 844);
        await PassAsync(page, $"{shown} on a phone", checksContrast: false);
        await page.SetViewportSizeAsync(width, height);
        await PassAsync(page, shown);
    }

    private static async Task CheckAsync(IPage page, string shown, ColorScheme scheme, string rules)
    {
        await page.EmulateMediaAsync(new() { ColorScheme = scheme, ReducedMotion = ReducedMotion.Reduce });
        JsonElement found = await page.EvaluateAsync<JsonElement>(
            $"async () => (await axe.run({{ ...{rules}, resultTypes: ['violations'] }})).violations.filter(each => ['serious', 'critical'].includes(each.impact))"
            + ".map(each => `${each.id}: ${each.nodes.map(node => node.html).join(' ')}`)");
        Assert.Empty(found.EnumerateArray().Select(each => $"{shown}, {scheme}: {each}"));
    }
}
