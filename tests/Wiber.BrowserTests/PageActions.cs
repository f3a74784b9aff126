using Microsoft.Playwright;

namespace Wiber.BrowserTests;

/// <summary>What many tests do on a page.</summary>
internal static class PageActions
{
    public static ILocator Button(this IPage page, string name) => page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    public static Task ClickButtonAsync(this IPage page, string name) => page.Button(name).ClickAsync();

    public static ILocator Payloads(this IPage page) => page.Locator(".messages tbody .payload");

    /// <summary>Changes the address without loading the page again, as a link does.</summary>
    public static Task VisitAsync(this IPage page, string address) => page.EvaluateAsync("address => { location.hash = address; }", address);

    public static async Task SayAsync(this IPage page, string text)
    {
        await page.GetByLabel("Message", new() { Exact = true }).FillAsync(text);
        await page.ClickButtonAsync("Send");
    }
}
